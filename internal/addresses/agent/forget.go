package agent

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
)

// Forget implements control.Agent.
func (a *Agent) Forget(ctx context.Context, address netip.Addr) (forgotten []string, err error) {
	between := a.runBetweenPasses(ctx, func() { forgotten, err = a.forget(ctx, address) })
	return forgotten, cmp.Or(between, err)
}

func (a *Agent) forget(ctx context.Context, address netip.Addr) (forgotten []string, err error) {
	for _, record := range a.attachedRecords() {
		if claims.SplitAttachmentsKey(record).Address != address {
			continue
		}
		all := a.attachments[record]
		kept := slices.DeleteFunc(slices.Clone(all), func(at capture.Attachment) bool { return at.IsMissing || !at.Retired.IsZero() })
		if node := a.whoReleases(record); node != "" && len(kept) < len(all) {
			return nil, control.NotReleasedError(address, node)
		}
		if err := a.replaceAttachments(ctx, record, kept); err != nil {
			return nil, err
		}
		for _, attachment := range capture.WithoutAttachments(all, kept) {
			forgotten = append(forgotten, attachment.ID)
		}
	}
	for _, part := range a.stayingParts {
		if part.Address == address {
			delete(a.parts, part.ID())
			forgotten = append(forgotten, part.String())
		}
	}
	for _, t := range a.watchedNICs() {
		for _, part := range a.unplacedParts(t) {
			if part.Address == address && a.running == 0 {
				part.IsAccepted = true
				a.parts[part.ID()] = part
				forgotten = append(forgotten, "that "+part.String()+" takes room")
			}
		}
	}
	return forgotten, nil
}
