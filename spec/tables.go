package spec

// The prover treats each method of this file that returns a pointer as a total function from the method's arguments to
// a row. All rows are initially zero.

// A table has a row for every number. Rows never move, so a pointer to one stays valid.
type table[Row any] []*Row

// at returns row n, and grows the table if necessary. It must stay small enough to be inlined, because the speed of the
// refinement check depends on that.
func (t *table[Row]) at(n uint64) *Row {
	for n >= uint64(len(*t)) {
		*t = append(*t, new(Row))
	}
	return (*t)[n]
}

// zero sets all rows to zero, and keeps their memory.
func (t *table[Row]) zero() {
	var zero Row
	for _, row := range *t {
		*row = zero
	}
}

type termRows struct {
	election  election
	rounds    rounds
	ballots   table[ballot]
	exchanges table[exchange]
}

type readRows struct {
	read    read
	witness readWitness
}

// zeroTables clears the tables of writes, reads, outcomes and terms, so that another run can reuse their memory.
func (s *State) zeroTables() {
	for i := range s.writes {
		s.writes[i].zero()
	}
	s.reads.zero()
	s.outcomes.zero()
	for _, rows := range s.terms {
		rows.election = election{}
		rows.rounds = rounds{}
		rows.ballots.zero()
		rows.exchanges.zero()
	}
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

func (s *State) rounds(t Term) *rounds { return &s.terms.at(uint64(t)).rounds }

func (s *State) allReads() *readCount { return &s.readCount }

func (s *State) read(r Read) *read { return &s.reads.at(uint64(r)).read }

func (s *State) readWitness(r Read) *readWitness { return &s.reads.at(uint64(r)).witness }

func (s *State) outcome(e logID) *outcome { return s.outcomes.at(uint64(e)) }

func (s *State) witness(e logID) *witness { return &s.witnesses.at(uint64(e)).witness }

func (s *State) holding(e logID, i Server) *holding { return &s.witnesses.at(uint64(e)).holdings[i] }

// firstTerm returns the lowest term above zero that meets a condition, or zero if there is none. It tries only the
// terms in the table, so the condition must be false for every term that has never been used.
func (s *State) firstTerm(meets func(Term) bool) Term {
	for t, end := Term(1), Term(len(s.terms)); t < end; t++ {
		if meets(t) {
			return t
		}
	}
	return 0
}
