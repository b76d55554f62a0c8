package spec

// For the proof, each method here that returns a pointer is a total function from its arguments to
// a row. All rows begin as zero.

// A table has a row for every number. Rows never move, so a pointer to one stays valid.
type table[Row any] []*[chunkRows]Row

const chunkRows = 8

func (t *table[Row]) at(n uint64) *Row {
	for n/chunkRows >= uint64(len(*t)) {
		*t = append(*t, new([chunkRows]Row))
	}
	return &(*t)[n/chunkRows][n%chunkRows]
}

// cleared returns the table with all rows zero, to use its memory again.
func (t *table[Row]) cleared() table[Row] {
	for _, chunk := range *t {
		clear(chunk[:])
	}
	return *t
}

type termRows struct {
	election  election
	ballots   table[ballot]
	exchanges table[exchange]
}

type witnessRows struct {
	witness  witness
	holdings [ServersMax + 1]holding
}

func (s *State) server(i Server) *server { return &s.servers[i] }

func (s *State) write(i Server, n serial) *write { return s.writes[i].at(uint64(n)) }

func (s *State) election(t Term) *election { return &s.terms.at(uint64(t)).election }

func (s *State) ballot(t Term, i Server) *ballot { return s.terms.at(uint64(t)).ballots.at(uint64(i)) }

func (s *State) exchange(t Term, i Server) *exchange {
	return s.terms.at(uint64(t)).exchanges.at(uint64(i))
}

func (s *State) witness(e logID) *witness { return &s.witnesses.at(uint64(e)).witness }

func (s *State) holding(e logID, i Server) *holding { return &s.witnesses.at(uint64(e)).holdings[i] }

// firstTerm returns the lowest term above zero that meets a condition, or zero. No term that has
// never been used may meet it.
func (s *State) firstTerm(meets func(Term) bool) Term {
	for t, end := Term(1), Term(len(s.terms)*chunkRows); t < end; t++ {
		if meets(t) {
			return t
		}
	}
	return 0
}
