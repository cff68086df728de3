package main

import "testing"

func TestOnlyASmallHeapGrowsMuch(t *testing.T) {
	for live, want := range map[uint64]int{0: 200, 10e6: 200, 150e6: 100, 250e6: 60, 4e9: 60} {
		if got := heapGrowth(live); got != want {
			t.Errorf("%d live bytes grow by %d %%, want %d", live, got, want)
		}
	}
}
