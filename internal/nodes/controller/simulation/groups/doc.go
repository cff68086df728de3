// Package groups plays drawn drains of node groups in simulated time, each with the real webhook and without tasuki. It has only tests.
package groups
