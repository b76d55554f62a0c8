// Package laws holds no code, only tests: they keep the rules of this
// repository that a compiler doesn't know.
//
//   - Imports point down only, through the tiers of docs/internals/layers.txt.
//   - The core stays small enough to hold in the head, and does without the
//     constructs that would make it allocate, wait or differ between machines.
//   - What the core does is frozen, and changes only with a row in raft/CHANGES.md.
//   - Every dependency has its line, with a reason, in DEPENDENCIES.md.
//   - The data path reaches files and the network only through internal/environment.
//   - No file and no function is too long.
//   - Every link to a file or a heading leads to one, and the index leads to every page.
//   - Every error message that the troubleshooting page quotes is in the product.
//   - Every example works, with its tests, when it is copied into another module.
//
// A rule with logic of its own has a second test that hands it a violation,
// because a rule that can't fail proves nothing.
package laws
