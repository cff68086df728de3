package control

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
)

// RuleMeanings say why a rule has chosen a holder.
var RuleMeanings = map[capture.Rule]string{
	capture.ByNoHome:       "the address has no home site, so nobody holds it",
	capture.ByKeepalived:   "on a LAN, the host whose keepalived is MASTER holds it",
	capture.ByVacancy:      "no member holds it, so the best one gets it",
	capture.ByForce:        "the holder was drained by force",
	capture.ByNoSuccessor:  "the holder is drained, but keeps it until another member can serve",
	capture.ByDrain:        "the holder is drained",
	capture.ByRecovered:    "the former holder serves again, and the provider was not called yet",
	capture.ByMayRecover:   "the holder has a fault, but may recover sooner than a move would help",
	capture.ByMayServe:     "the agent of the holder is silent, but its host may still serve, and no other member can",
	capture.ByDeath:        "the holder is dead",
	capture.ByMoving:       "the provider is moving it to the holder, or the service is starting there",
	capture.ByFirstHolder:  "the first holder cannot act, but the address may have been in use before tasuki came",
	capture.ByBetterOff:    "less is wrong with another member than with the holder",
	capture.ByShutdown:     "the holder shuts down, and the service may start on another member",
	capture.ByNextTurn:     "the provider has refused several members, so they try in turn",
	capture.ByAlreadyThere: "another member had the address before tasuki came",
	capture.ByWhole:        "the provider refuses an attachment to the holder, and another member could attach it",
	capture.ByService:      "the pools of a service move as one: this one goes or stays with another one",
	capture.ByRest:         "a member with a better priority waits, because the last move is recent",
	capture.ByPriority:     "another member has a better priority",
	capture.ByTogether:     "another pool of the same service is on another host, so this one joins it when the last move is no longer recent",
	capture.ByStaying:      "no other member is better than the holder",
	capture.ByNotReady:     "this host takes it as soon as it has checked its service and its NIC, and its attempts have ended",
	capture.ByContest:      "two members keep taking it from each other, so this host pauses",
	capture.ByMissingFirst: "a member has failed to get an address, so that one is tried first, and the others stay until then",
}

var barMeanings = map[capture.Code]string{
	capture.BarHome:       "never captures it, as it lives there",
	capture.BarMaster:     "not proven to be MASTER",
	capture.BarHealth:     "its service does not work",
	capture.BarDormant:    "its service does not run, and may start with the address",
	capture.BarRoute:      "an interface or a route is missing",
	capture.BarSomeRoutes: "an interface or a route is missing for some addresses or clients",
	capture.BarCutOff:     "most members cannot reach it",
	capture.BarLeaving:    "it is shutting down, or its node is about to be removed",
	capture.BarFailed:     "its attempts to get the address fail, or would fail",
	capture.BarProvider:   "it cannot read its NIC from the provider",
	capture.BarJournal:    "it cannot write its journal",
	capture.BarPolicy:     "its mode or policy allows no change",
}

// DescribeBar says for people what speaks against a member.
func DescribeBar(c capture.Code) string { return cmp.Or(barMeanings[c], string(c)) }

// describeOthers says what speaks against each member but one.
func (s *State) describeOthers(g *group, except string) string {
	var parts []string
	for _, m := range g.ranked {
		switch code := cmp.Or(m.Bar, m.LastResort); {
		case m.Node == except:
		case !slices.Contains(s.Store.Alive, m.Node):
			parts = append(parts, m.Node+": its agent is silent")
		case code == capture.BarHealth && m.Declines && g.pool.HasPrimary():
			parts = append(parts, m.Node+": it is not the primary")
		case code == capture.BarHealth && m.Declines && g.pool.IsForReaders():
			parts = append(parts, m.Node+": it fails the check as the primary does")
		case code != "":
			parts = append(parts, m.Node+": "+DescribeBar(code))
		case m.Obstructed:
			parts = append(parts, m.Node+": its takeover check finds an obstacle, which tasuki-agent doctor names there")
		default:
			parts = append(parts, m.Node+": ready")
		}
	}
	return cmp.Or(strings.Join(parts, "; "), "there is no other member")
}
