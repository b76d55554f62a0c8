// Package budget keeps clients from using more of a server's memory than the server has.
//
// A request is charged to the server's [Budget] as soon as its length is known, and before its body is read. It stays
// charged until it has its response. A request that does not fit is read without being kept, and gets BUSY:
//
//	length --> charge --> read the body --> count its parts --> decode --> serve --> release
//	             |                                |
//	             +--> skip the body: BUSY         +--> too many: BAD_REQUEST
//
// The parts are counted only in a message that is long enough to have too many. The invariants are:
//
//   - The charges never add up to more than the budget.
//   - Requests of one size never use up the budget, so a smaller request, such as the renewal of a lock, still passes.
//     See [Fits].
//   - No request waits for the budget inside gRPC, which would buffer its body meanwhile.
//
// budget.go has the rule and the sizes. receive.go reads the messages of gRPC, skim.go looks at them without decoding
// them, and grpc.go and stream.go tie their charges to calls. results.go charges the long results of reads. Package
// httpapi charges the bodies and results of HTTP requests.
package budget
