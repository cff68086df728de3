package control

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// The agent cannot know whether a missing attachment, a retired one, or a part that it has not placed, is still wanted. doctor
// names them until a person decides.

// Forget ends the findings about the missing attachments of an address and about its parts. It also ends its retired attachments.
type Forget struct {
	Address netip.Addr `json:"address"`
	// Forgotten says in an answer what the agent no longer remembers.
	Forgotten []string `json:"forgotten,omitempty"`
}

// Forget makes the agent forget the missing and retired attachments of an address, and its parts that stay.
func (c *Client) Forget(ctx context.Context, address netip.Addr) (f Forget, err error) {
	return f, c.post(ctx, "forget", Forget{Address: address}, &f)
}

func (s Server) forget(r *http.Request) (any, error) {
	f, err := readBody[Forget](r)
	if err != nil {
		return nil, err
	}
	if f.Forgotten, err = s.Agent.Forget(r.Context(), f.Address); err != nil {
		return nil, err
	}
	if len(f.Forgotten) == 0 {
		return nil, badRequest("address %s has no missing or retired attachment, and no part that stays on this host: tasuki-agent explain and doctor name these", f.Address)
	}
	s.logRequest(r, "forget", "address", f.Address)
	return f, nil
}

// NotReleasedError returns the answer to Forget while a NIC may still have a retired address. Its release would store the attachments again.
func NotReleasedError(address netip.Addr, node string) error {
	return badRequest("node %s has not released address %s yet, so its attachments are still in use: run this command again after the release, which tasuki-agent status shows there as the outbox. If that host is gone, detach them from its NIC", node, address)
}

func (s *State) describeMissingAttachments(p *capture.Pool, m *capture.Member) (findings []Finding) {
	for i := range p.Addresses {
		key := keyOf(p, m, &p.Addresses[i])
		_, missing := capture.SplitAttachments(s.Attachments.Of(key))
		for _, a := range missing {
			remedy := fmt.Sprintf("let a member attach it, or attach it yourself. If the address no longer needs it, run tasuki-agent forget %s", key.Address)
			findings = append(findings, Finding{newReason(AttachmentMissing, "it has moved without "+a.ID, remedy, ByPerson, time.Time{}), key.Address.String()})
		}
	}
	return findings
}

func (s *State) describeStayingParts() (findings []Finding) {
	for _, part := range s.StayingParts {
		detail := fmt.Sprintf("no pool names %s any more. It stays, because something else may need it", part)
		remedy := fmt.Sprintf("remove it if nothing does. In either case, run tasuki-agent forget %s here", part.Address)
		findings = append(findings, Finding{newReason(PartStays, detail, remedy, ByPerson, time.Time{}), part.Address.String()})
	}
	for _, part := range s.PartsInTheWay {
		detail := fmt.Sprintf("this agent has no record of placing %s, so it never removes it. If you replace it in the files, the NIC may have no room for the new one", part)
		remedy := fmt.Sprintf("drain this host and unassign %s, so that the agent assigns it itself next time. To keep it, run tasuki-agent forget %s here", part.Private, part.Address)
		findings = append(findings, Finding{newReason(PartTakesRoom, detail, remedy, ByPerson, time.Time{}), part.Address.String()})
	}
	return findings
}
