package azure

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"os"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

// instance is what the metadata service of Azure says about a machine. It does not name the NICs.
type instance struct {
	Compute struct{ ResourceID, SubscriptionID, ResourceGroupName string }
	Network struct {
		Interface []struct {
			IPv4 struct {
				IPAddress []struct{ PrivateIPAddress string }
				Subnet    []struct{ Address, Prefix string }
			}
			IPv6 struct {
				Subnet []struct{ Address, Prefix string }
			}
		}
	}
}

// DescribeHost asks the metadata service of Azure about this machine, and ARM for its NICs.
func DescribeHost(ctx context.Context, p provider.Profile) (*provider.Host, error) {
	service := cmp.Or(os.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), "http://"+metadataAddress) // as in the SDK
	var self instance
	if err := cloud.ReadMetadata(ctx, service+"/metadata/instance?api-version=2021-12-13", "Metadata", "true", &self); err != nil {
		return nil, err
	}
	id, err := arm.ParseResourceID(self.Compute.ResourceID)
	if err != nil {
		return nil, err
	}
	host, err := self.readNICs(ctx, id, p.Endpoint)
	if err != nil {
		return nil, provider.APIError{Cause: err}
	}
	return host, nil
}

// readNICs asks ARM for the NICs of the machine with an ID.
func (i *instance) readNICs(ctx context.Context, id *arm.ResourceID, endpoint string) (*provider.Host, error) {
	client, err := newClient(endpoint)
	if err != nil {
		return nil, err
	}
	if err := client.checkIdentity(ctx); err != nil {
		return nil, errors.New(noIdentity(err).Message)
	}
	data, err := client.getResource(ctx, id, url.Values{"api-version": {"2024-07-01"}})
	if hasStatus(err, http.StatusForbidden) {
		return nil, fmt.Errorf("allow Microsoft.Compute/virtualMachines/read, or write providerRef and nicRef: %s", messageOf(err))
	}
	if err != nil {
		return nil, errors.New(dialect{}.Explain(err))
	}
	var machine struct {
		Properties struct {
			NetworkProfile struct{ NetworkInterfaces []struct{ ID string } }
		}
	}
	if err := json.Unmarshal(data, &machine); err != nil {
		return nil, fmt.Errorf("ARM shows %s, which cannot be read: %w", id, err)
	}
	host := &provider.Host{Profile: provider.Profile{Provider: "azure", Subscription: i.Compute.SubscriptionID, ResourceGroup: i.Compute.ResourceGroupName, Endpoint: endpoint}}
	for _, n := range machine.Properties.NetworkProfile.NetworkInterfaces {
		id, err := arm.ParseResourceID(n.ID)
		if err != nil {
			return nil, err
		}
		data, err := client.getResource(ctx, id, nil)
		if err != nil {
			return nil, errors.New(dialect{}.Explain(err))
		}
		nic, err := parseNIC(data)
		if err != nil {
			return nil, err
		}
		host.NICs = append(host.NICs, cloud.NewHostNIC(n.ID, i.networksOf(nic)...))
	}
	return host, nil
}

// networksOf returns the networks of the interface that has an address of a NIC.
func (i *instance) networksOf(n *nic) (networks []string) {
	for _, face := range i.Network.Interface {
		for _, address := range face.IPv4.IPAddress {
			a, err := netip.ParseAddr(address.PrivateIPAddress)
			if err != nil || !n.has(a) {
				continue
			}
			for _, s := range append(face.IPv4.Subnet, face.IPv6.Subnet...) {
				networks = append(networks, s.Address+"/"+s.Prefix)
			}
			return networks
		}
	}
	return nil
}
