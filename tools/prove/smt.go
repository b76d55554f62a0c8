package main

import (
	"fmt"
	"slices"
	"strings"
)

// preamble declares the sorts, and the zero of each that has no literal.
const preamble = `(set-logic ALL)
(declare-sort Server 0) (declare-sort Servers 0) (declare-sort Log 0)
(declare-const server0 Server) (declare-const none Servers) (declare-const empty Log)
`

var zeros = map[string]string{"Server": "server0", "Servers": "none", "Log": "empty", "Int": "0", "Bool": "false"}

// apply writes a function with its arguments.
func apply(function string, arguments ...string) string {
	if len(arguments) == 0 {
		return function
	}
	return "(" + function + " " + strings.Join(arguments, " ") + ")"
}

func and(conditions ...string) string {
	conditions = slices.DeleteFunc(slices.Clone(conditions), func(c string) bool { return c == "true" })
	switch len(conditions) {
	case 0:
		return "true"
	case 1:
		return conditions[0]
	}
	return apply("and", conditions...)
}

func not(condition string) string { return apply("not", condition) }

func implies(premise, conclusion string) string {
	if premise == "true" {
		return conclusion
	}
	return apply("=>", premise, conclusion)
}

func ite(condition, then, otherwise string) string {
	if condition == "true" {
		return then
	}
	return apply("ite", condition, then, otherwise)
}

// forall quantifies a formula. Each trigger is a list of terms.
func forall(variables []value, body string, triggers ...string) string {
	if len(variables) == 0 {
		return body
	}
	if len(triggers) > 0 {
		body = fmt.Sprintf("(! %s :pattern (%s))", body, strings.Join(triggers, ") :pattern ("))
	}
	return fmt.Sprintf("(forall (%s) %s)", binders(variables), body)
}

func binders(variables []value) string {
	var all []string
	for _, v := range variables {
		all = append(all, apply(v.text, v.sort))
	}
	return strings.Join(all, " ")
}

// applications returns the outermost terms of a formula that a trigger can be made of.
func applications(term string) (found []string) {
	if term[0] != '(' {
		return nil
	}
	function, rest, _ := strings.Cut(term[1:], " ")
	if !slices.Contains([]string{"and", "or", "not", "="}, function) {
		return []string{term}
	}
	depth, start := 0, 0
	for n, c := range rest {
		if depth == 0 && (c == ' ' || c == ')') {
			found, start = append(found, applications(rest[start:n])...), n+1
		}
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		}
	}
	return found
}

// Definitions introduce symbols. None restricts a symbol that was there before it.
type definitions map[string]string

// script returns the assertions with the definitions that they need and no others, so that the text
// of an obligation changes only with what it depends on.
func (d definitions) script(assertions []string) string {
	var text strings.Builder
	text.WriteString(preamble)
	written := map[string]bool{}
	var write func(command string)
	write = func(command string) {
		for _, symbol := range strings.FieldsFunc(command, func(c rune) bool { return c == ' ' || c == '(' || c == ')' }) {
			if definition, known := d[symbol]; known && !written[symbol] {
				written[symbol] = true
				write(definition)
			}
		}
		text.WriteString(command + "\n")
	}
	for _, a := range assertions {
		write(apply("assert", a))
	}
	return text.String() + "(check-sat)\n"
}
