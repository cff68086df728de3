//go:build !race

package tier

const isRaced = false
