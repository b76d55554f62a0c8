// Package wording formats what many messages name, so that all of them spell it alike.
package wording

import (
	"fmt"
	"strings"
)

// ClusterName formats a cluster's number.
func ClusterName(number uint64) string { return fmt.Sprintf("%016x", number) }

// Plural formats a number with a noun, such as "1 key" or "2 keys".
func Plural(number uint64, thing string) string {
	if number == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", number, thing)
}

// Servers formats IDs as "server 1" or "servers 1, 2".
func Servers(servers []uint32) string {
	if len(servers) == 1 {
		return fmt.Sprintf("server %d", servers[0])
	}
	return "servers " + strings.Trim(strings.ReplaceAll(fmt.Sprint(servers), " ", ", "), "[]")
}
