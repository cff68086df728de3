// Package simulation runs the loops of the controller in simulated time. It has only tests, in four families of files:
//   - sim: crashes, old caches and lost answers, in any order
//   - twin: drawn weeks with tasuki, beside the same weeks with Karpenter alone
//   - judged: whether the verdict of a plan comes true in a drawn cluster
//   - foretold: whether the controller starts each rotation when the forecast says
//
// Package groups does the same for the drains of nodes that no NodePool owns.
package simulation
