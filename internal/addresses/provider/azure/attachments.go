package azure

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/netip"
	"path"
	"regexp"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// An IP configuration refers to its public address, its backend pools and its NAT rules. They are detached when the configuration is
// removed, so the new configuration has to name them again.

// propertiesOfNIC are the references of an IP configuration that belong to its NIC, and not to its address.
var propertiesOfNIC = []string{"subnet", "applicationSecurityGroups"}

type reference struct {
	ID string `json:"id"`
}

// parseAttachments returns all resources to which an IP configuration refers, also those of kinds that Azure adds later.
func parseAttachments(config json.RawMessage) (all []capture.Attachment) {
	var from struct{ Properties object }
	if json.Unmarshal(config, &from) != nil {
		return nil // parseNIC reports it
	}
	for _, kind := range slices.Sorted(maps.Keys(from.Properties)) {
		var one reference
		var list []reference
		switch value := from.Properties[kind]; {
		case slices.Contains(propertiesOfNIC, kind):
		case json.Unmarshal(value, &one) == nil:
			all = append(all, capture.Attachment{Kind: kind, ID: one.ID})
		case json.Unmarshal(value, &list) == nil:
			for _, r := range list {
				all = append(all, capture.Attachment{Kind: kind, IsListed: true, ID: r.ID})
			}
		}
	}
	return slices.DeleteFunc(all, func(a capture.Attachment) bool { return a.ID == "" })
}

// withAttachments returns the IP configuration with these attachments in the place of its own.
func (c ipConfig) withAttachments(all []capture.Attachment) (json.RawMessage, error) {
	if slices.Equal(all, c.attached) {
		return c.raw, nil
	}
	var config, properties object
	if err := json.Unmarshal(c.raw, &config); err != nil {
		return nil, err
	}
	if err := config.getValue("properties", &properties); err != nil {
		return nil, err
	}
	edited := map[string]any{}
	for name, value := range properties {
		edited[name] = value
	}
	for _, a := range slices.Concat(c.attached, all) {
		delete(edited, a.Kind)
	}
	for _, a := range all {
		if a.IsListed {
			list, _ := edited[a.Kind].([]reference)
			edited[a.Kind] = append(list, reference{a.ID})
		} else {
			edited[a.Kind] = reference{a.ID}
		}
	}
	var err error
	if config["properties"], err = encodeJSON(edited); err != nil {
		return nil, err
	}
	return encodeJSON(config)
}

// attachmentsByAddress returns provider.NIC.Attached.
func (n *nic) attachmentsByAddress() map[netip.Addr][]capture.Attachment {
	if n.state != stateSucceeded {
		return nil
	}
	attached := map[netip.Addr][]capture.Attachment{}
	for _, c := range n.configs {
		if c.address.IsValid() && !c.primary {
			attached[c.address] = c.attached
		}
	}
	return attached
}

// attachmentsToCarry returns what a move of the address of the session takes along from a NIC.
func (s *session) attachmentsToCarry(from *nic) []capture.Attachment {
	config, _ := from.configOf(s.Address)
	return config.attached
}

// saveAttachmentsOn stores what the address of the session has on a NIC. It comes before each write that removes the address.
func (s *session) saveAttachmentsOn(ctx context.Context, n *nic) error {
	config, _ := n.configOf(s.Address)
	return s.saveAttachments(ctx, capture.UpdateAttachments(s.Attachments, config.attached))
}

func (s *session) saveAttachments(ctx context.Context, all []capture.Attachment) error {
	if s.SaveAttachments == nil {
		return nil
	}
	return s.SaveAttachments(ctx, all)
}

func unsavedResult(err error) provider.Result {
	return provider.Resultf(provider.OutcomeRetry, "", "nothing was changed: %v", err)
}

// wish is what an assignment attaches to its address.
type wish struct {
	attachments []capture.Attachment
	// isRepair means that the NIC has the address, and that only its attachments change.
	isRepair bool
	refused  []capture.Attachment // by which ARM has explained its refusal of a repair
}

// wishFor returns what the address of the session should have on its NIC. Missing attachments get a write of their own, so that they cannot
// keep the address down. That write leaves out the skipped ones.
func (s *session) wishFor(here *nic, skipped ...capture.Attachment) *wish {
	present, missing := capture.SplitAttachments(s.Attachments)
	config, isHere := here.configOf(s.Address)
	if !isHere {
		return &wish{attachments: present}
	}
	all := slices.Clone(config.attached)
	switch {
	case here.state == stateFailed: // ARM shows what it has failed to attach
		all = slices.DeleteFunc(all, func(a capture.Attachment) bool { return a.IsAmong(missing) })
	case here.state == stateSucceeded && !s.ReadFirst:
		all = capture.UpdateAttachments(slices.DeleteFunc(missing, func(a capture.Attachment) bool { return a.IsAmong(skipped) }), all)
	}
	return &wish{attachments: all, isRepair: len(all) != len(config.attached)}
}

func (w *wish) isShownBy(n *nic, a netip.Addr) bool {
	config, isHere := n.configOf(a)
	return isHere && (!w.isRepair || len(config.attached) == len(w.attachments))
}

// findRefused returns the attachments that a refusal of ARM names, by themselves or by their load balancer. A policy names none, so any of
// them can be its reason. The public address is tried first, because Azure has a built-in policy against those.
func findRefused(all []capture.Attachment, refusal error) []capture.Attachment {
	if errorCode(refusal) == "RequestDisallowedByPolicy" {
		if i := slices.IndexFunc(all, func(a capture.Attachment) bool { return a.Kind == "publicIPAddress" }); i >= 0 {
			return all[i : i+1]
		}
		return all
	}
	text := messageOf(refusal)
	return slices.DeleteFunc(slices.Clone(all), func(a capture.Attachment) bool {
		id := a.ID
		if errorCode(refusal) == "NetworkInterfaceUsesMultipleLoadBalancersOfSameType" {
			id = path.Dir(path.Dir(id)) // the load balancer of a pool or a NAT rule
		}
		return !regexp.MustCompile(`(?i)` + regexp.QuoteMeta(id) + `\.?($|[^\w./-])`).MatchString(text)
	})
}

// leaveOutRefused stores that an assignment goes on without the attachments that ARM refuses. The result has no outcome if the refusal
// is about something else, or if the address should rather return to a host that serves it whole.
func (s *session) leaveOutRefused(ctx context.Context, here *nic, w *wish, refusal error) provider.Result {
	outcome, code := s.OutcomeOf(refusal)
	hasFailedLater := hasStatus(refusal, http.StatusOK) // ARM has accepted the write, and the NIC shows what it has refused
	refused := findRefused(w.attachments, refusal)
	isUnprovisioned := code == "ReferencedResourceNotProvisioned" && len(refused) > 0 // a failed resource stays so until somebody writes it
	if outcome != provider.OutcomePermanent && !hasFailedLater && !isUnprovisioned {
		return provider.Result{}
	}
	// No host could attach a resource that is deleted or in use. But ARM can be wrong about both, so only a person gives it up.
	isUnavailable := errorCode(refusal) == "InvalidResourceReference" || isInUse(refusal)
	switch {
	case w.isRepair && !hasFailedLater: // the address works, and each read reports the lack
		w.refused = refused
		return provider.Resultf(provider.OutcomeDone, code, "%s still lacks attachments: %s", s.Address, s.Cloud.Explain(refusal))
	case len(refused) == 0, !s.IsUrgent && !w.isRepair && !isUnavailable:
		return provider.Result{}
	}
	all := slices.Clone(s.Attachments)
	for i, a := range all {
		all[i].IsMissing = a.IsMissing || a.IsAmong(refused)
	}
	if slices.Equal(all, s.Attachments) && (!hasFailedLater || here.state == stateFailed) {
		return provider.Result{} // the next call would do the same
	}
	if err := s.saveAttachments(ctx, all); err != nil {
		return unsavedResult(err)
	}
	return provider.Resultf(provider.OutcomeAgain, code, "%s goes on without %s: %s", s.Address, refused[0].ID, s.Cloud.Explain(refusal))
}
