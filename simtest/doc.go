// Package simtest tests your state machine under all faults of the simulator, from an ordinary go
// test.
//
//	func TestTheBank(t *testing.T) {
//		simtest.Run(t, simtest.Subject{
//			New:  func() statemachine.Machine { return bank.New(accounts, 100) },
//			Next: func(c *simtest.Client) simtest.Operation {
//				return simtest.Operation{Command: bank.Transfer(c.Draw(accounts), c.Draw(accounts), 1+c.Draw(50))}
//			},
//			Check: func(m statemachine.Machine) error {
//				if total := m.(*bank.Bank).Total(); total != accounts*100 {
//					return fmt.Errorf("the accounts hold %d, and held %d in the beginning", total, accounts*100)
//				}
//				return nil
//			},
//		})
//	}
//
// That runs the machine on the servers of 200 clusters of the real core, each with
// other faults: messages lost, held up and repeated, crashes, partitions, slow and
// failing disks, snapshots, changes of members. Clients have sessions, so that a
// command takes effect once however often it is proposed; some lose their answers,
// and some give up.
//
// Every machine is checked against the guarantees of [statemachine.Machine]: the same log gives
// the same responses and saved bytes on all servers; a loaded machine behaves like the one that
// was saved; queries change nothing; a command's bytes are copied, not retained; no input causes
// a panic. The test adds the machine's own guarantees: Check for its state, Judge for each
// answer, and History for a whole run, which [Linearizable] builds from a sequential model.
//
// A seed names a run exactly. The environment variable DRIFTLESS_SEEDS says which to
// run: one ("17") or a range ("1-10000"). docs/embed/testing-your-machine.md walks through
// an example, from nothing to a bug that was found.
//
// The module github.com/driftless-raft/driftless/adapters tests machines that were written for
// hashicorp/raft, dragonboat or etcd-raft.
//
// Stable: programs that use this package keep working in every later release.
package simtest
