// This program stands for those of other platforms.
package main

func main() {}
