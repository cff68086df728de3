package aws

import (
	"context"
	"net/netip"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/ec2"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

// batched is a change of an IPv4 address that is made together with others. Special cases are left to assignAlone and
// releaseAlone, which return a precise error.
type batched = cloud.BatchedChange[*session]

func addressesOf(batch []*batched) (addresses []netip.Addr, texts []string) {
	for _, m := range batch {
		addresses, texts = append(addresses, m.Session.Address), append(texts, m.Session.Address.String())
	}
	return addresses, texts
}

// assignTogether assigns addresses to one NIC with one request for those that are free, and one for those that another member has.
func assignTogether(ctx context.Context, batch []*batched) {
	leader := batch[0].Session
	owners, err := locateBatch(ctx, batch)
	if err != nil {
		return
	}
	var free, owned []*batched
	for _, m := range batch {
		a := m.Session.Address
		switch owner := owners[a]; {
		case owner == nil:
			free = append(free, m)
		case owner.id != leader.NIC && m.Session.MayTakeFrom(owner.id) && !slices.Contains(owner.fixed, a):
			owned = append(owned, m)
		}
	}
	leader.assignAll(ctx, free, false)
	leader.assignAll(ctx, owned, true)
}

// locateBatch finds the NIC that has each address of a batch. If this fails, it also sets the results of the batch.
func locateBatch(ctx context.Context, batch []*batched) (map[netip.Addr]*nic, error) {
	addresses, _ := addressesOf(batch)
	owners, err := batch[0].Session.locateAddresses(ctx, addresses...)
	if err != nil {
		cloud.SetResults(batch, batch[0].Session.UnreadResult(err))
	}
	return owners, err
}

func (s *session) assignAll(ctx context.Context, batch []*batched, reassign bool) {
	s.changeAll(ctx, batch, "AssignPrivateIpAddresses", true, func(ctx context.Context, addresses []string) error {
		_, err := s.ec2.AssignPrivateIpAddresses(ctx, &ec2.AssignPrivateIpAddressesInput{
			NetworkInterfaceId: &s.NIC, PrivateIpAddresses: addresses, AllowReassignment: aws.Bool(reassign),
		}, s.withID)
		return err
	})
}

// changeAll sends one request for a batch. EC2 accepts all addresses or none, and does not say which one it refuses: then each half is tried by
// itself.
func (s *session) changeAll(ctx context.Context, batch []*batched, request string, assigns bool, send func(context.Context, []string) error) {
	if len(batch) < 2 {
		return
	}
	release, err := s.TakeTurn(ctx, s.NIC)
	if err != nil {
		cloud.SetResults(batch, s.FailedResult(err))
		return
	}
	allowed, err := cloud.SendTogether(ctx, s.Session, batch, func(ctx context.Context, allowed []*batched) error {
		_, texts := addressesOf(allowed)
		return send(ctx, texts)
	})
	release()
	if code := errorCode(err); code == "InvalidParameterValue" || code == "PrivateIpAddressLimitExceeded" {
		half := len(allowed) / 2
		s.changeAll(ctx, allowed[:half], request, assigns, send)
		s.changeAll(ctx, allowed[half:], request, assigns, send)
		return
	}
	cloud.SetResults(allowed, s.AwaitEffect(ctx, s.effectOf(request, s.NIC, func(n *nic) bool {
		addresses, _ := addressesOf(allowed)
		if assigns {
			return s.receives(ctx, n, addresses...)
		}
		return !slices.ContainsFunc(addresses, n.has)
	}), err))
}

// releaseTogether releases addresses from one NIC with one request. After an earlier attempt, an address on another NIC counts as released.
func releaseTogether(ctx context.Context, batch []*batched) {
	leader := batch[0].Session
	owners, err := locateBatch(ctx, batch)
	if err != nil {
		return
	}
	var here []*batched
	for _, m := range batch {
		switch owner := owners[m.Session.Address]; {
		case owner == nil:
		case owner.id != leader.NIC:
			if m.Session.ReadFirst { // otherwise, EC2 may not show the last assignment yet
				m.Result = provider.Result{Outcome: provider.OutcomeAlready}
			}
		case !slices.Contains(owner.fixed, m.Session.Address):
			here = append(here, m)
		}
	}
	leader.changeAll(ctx, here, "UnassignPrivateIpAddresses", false, func(ctx context.Context, addresses []string) error {
		_, err := leader.ec2.UnassignPrivateIpAddresses(ctx, &ec2.UnassignPrivateIpAddressesInput{NetworkInterfaceId: &leader.NIC, PrivateIpAddresses: addresses}, leader.withID)
		return err
	})
}
