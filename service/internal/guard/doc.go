// Package guard decides who may make which request, by the list of operators and the access rules.
package guard
