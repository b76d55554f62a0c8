// Package wording formats what many messages name, so that all of them spell it alike.
package wording

import (
	"fmt"
	"strings"
)

// ClusterName formats a cluster ID as 16 hexadecimal digits.
func ClusterName(number uint64) string { return fmt.Sprintf("%016x", number) }

type integer interface {
	~int | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// Plural formats a count with a regular English noun, such as "1 key", "2 entries" or "0 crashes".
func Plural[N integer](count N, noun string) string {
	return fmt.Sprintf("%d %s", count, Agree(count, noun, pluralOf(noun)))
}

// Agree chooses the form of a verb or phrase that agrees with a count.
func Agree[N integer](count N, singular, plural string) string {
	if count == 1 {
		return singular
	}
	return plural
}

func pluralOf(noun string) string {
	if stem, endsInY := strings.CutSuffix(noun, "y"); endsInY && strings.TrimRight(stem, "aeiou") == stem {
		return stem + "ies"
	}
	for _, ending := range []string{"s", "x", "ch", "sh"} {
		if strings.HasSuffix(noun, ending) {
			return noun + "es"
		}
	}
	return noun + "s"
}

// Servers formats IDs as "server 1" or "servers 1, 2".
func Servers(servers []uint32) string {
	if len(servers) == 1 {
		return fmt.Sprintf("server %d", servers[0])
	}
	return "servers " + strings.Trim(strings.ReplaceAll(fmt.Sprint(servers), " ", ", "), "[]")
}
