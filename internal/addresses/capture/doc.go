// Package capture decides who holds a floating IP address, and what this host has to do about it.
// The rules with IDs such as A-10 are in docs/addresses/design.md.
//
// Decide is a pure function of a Snapshot and the time. To follow it, read the files in this order:
//
//   - decide.go: the steps for each address
//   - fitness.go: whether this host can serve; report.go: what it tells the others
//   - rules.go: who should hold the addresses of a pool; holder.go applies these rules
//   - price.go: when a fault of the holder is worth a move; rival.go: when it is no switchover
//   - partial.go: what happens to an address that the holder cannot get
//   - service.go: when a pool follows another one of its service; together.go: when they meet again
//   - attachment.go: what happens to an address that lacks an attachment
//   - claim.go: when the epoch rises
//   - gate.go: which actions are stale
//   - plan.go: which changes this host needs
//   - start.go: which of them may start now, and why others wait
//
// The caller writes the parts of a Plan in their order. If a step is refused, the rest of the plan for
// this key is refused by the gate, and the next pass decides again.
package capture
