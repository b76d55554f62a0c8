//go:build !linux

package platform

// SharedFileSystem returns "": only on Linux are file systems told apart.
func SharedFileSystem(string) string { return "" }
