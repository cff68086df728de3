package control

import (
	"context"
	"net/http"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// The routes and JSON fields in this file repeat others in a form that was released, and that scripts read (docs/upgrading.md).

func (s Server) aliasRoutes() routes {
	return routes{
		"GET /v1/captures": func(*http.Request) (any, error) { return s.Agent.State().Summarize(s.Agent.Now()).Addresses, nil },
		"POST /v1/own":     s.setHome,
	}
}

// Captures returns only the addresses of the status.
func (c *Client) Captures(ctx context.Context) (list []AddressStatus, err error) {
	return list, c.get(ctx, "captures", nil, &list)
}

// FlatReasons repeats the reasons of an action as single fields.
type FlatReasons struct {
	// Wait is the kind of the reason that is not a rule of the policy. Prefer reasons.
	Wait capture.Code `json:"wait,omitempty"`
	// Rule is the first rule of the policy that blocks the action. Prefer reasons.
	Rule capture.Code `json:"rule,omitempty"`
	// Detail says why this rule blocks it. Prefer reasons.
	Detail string `json:"detail,omitempty"`
	// Until is when the first reason ends by itself. Prefer reasons.
	Until time.Time `json:"until,omitzero"`
	// Missing is everything that the policy has to allow. Prefer reasons.
	Missing []MissingPermission `json:"missing,omitempty"`
}

// MissingPermission is a rule of the policy that blocks an action, and the change that ends this.
type MissingPermission struct {
	Rule   capture.Code `json:"rule"`
	Detail string       `json:"detail"`
	Change string       `json:"change"`
}

func flattenReasons(reasons []Reason) (flat FlatReasons) {
	for i, r := range reasons {
		if i == 0 {
			flat.Until = r.Until
		}
		if !r.Code.IsPolicy() {
			flat.Wait = r.Code
			continue
		}
		if flat.Rule == "" {
			flat.Rule, flat.Detail = r.Code, r.Detail
		}
		if r.By == ByPerson {
			flat.Missing = append(flat.Missing, MissingPermission{r.Code, r.Detail, r.Remedy})
		}
	}
	return flat
}

// FailedRead is the last read of a NIC, if it failed.
type FailedRead struct {
	NIC   string    `json:"nic"`
	At    time.Time `json:"at"`
	Error string    `json:"error"`
	// Seen is when a read last succeeded.
	Seen time.Time `json:"seen,omitzero"`
}

func (n *NIC) failedRead() *FailedRead {
	if n.Error == nil {
		return nil
	}
	return &FailedRead{NIC: n.Target.NIC, At: n.Tried, Error: n.Error.Error(), Seen: n.Shown.At}
}
