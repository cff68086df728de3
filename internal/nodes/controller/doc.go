// Package controller starts tasuki-controller. loops.go lists all that runs, and the folders hold the loops. ARCHITECTURE.md has a table of
// what each watches and writes.
//
// The packages of the loops do not import each other. They share the packages loop, act and announce, and the values that the list hands them.
// The tests of a loop lie beside it, and use looptest. The folder simulation runs the loops together.
package controller
