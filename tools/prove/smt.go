package main

import (
	"fmt"
	"slices"
	"strings"
)

// preamble declares the sorts for servers, sets of servers and logs, and a constant for the zero value of each sort.
const preamble = `(set-logic ALL)
(declare-sort Server 0) (declare-sort Servers 0) (declare-sort Log 0)
(declare-const server0 Server) (declare-const none Servers) (declare-const empty Log)
`

var zeros = map[string]string{"Server": "server0", "Servers": "none", "Log": "empty", "Int": "0", "Bool": "false"}

// apply returns the SMT-LIB term that applies a function to arguments, such as "(f a b)".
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

// forall quantifies a formula universally over variables. Each trigger is a list of terms, and a solver instantiates
// the formula when it meets terms that match a trigger.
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

// applications returns the outermost function applications in a formula, for use in a trigger. It looks inside and, or,
// not and =, because a trigger can't contain those operators.
func applications(term string) (found []string) {
	if term[0] != '(' {
		return nil
	}
	function, rest, _ := strings.Cut(term[1:], " ")
	if !slices.Contains([]string{"and", "or", "not", "="}, function) {
		return []string{term}
	}
	depth := 0
	start := 0
	for n, c := range rest {
		if depth == 0 && (c == ' ' || c == ')') {
			found = append(found, applications(rest[start:n])...)
			start = n + 1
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

// definitions maps each symbol to the SMT-LIB commands that declare or define it. A definition never constrains an
// earlier symbol, so a script can omit the definitions that it does not use.
type definitions map[string]string

// script returns an SMT-LIB script with the assertions and only the definitions that they need. An unrelated change of
// the specification therefore leaves the script unchanged, and its cached answer stays valid.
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
