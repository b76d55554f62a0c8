package kv

import "encoding/binary"

// GetQuestion encodes the query that reads one key. Pass it to [Store.Query], and decode the result with [ParseGet].
func GetQuestion(key string) []byte { return append([]byte{get}, key...) }

// RangeQuestion encodes the query that reads the items whose keys are at least from and less than to, in byte order. An
// empty string leaves that end of the range open. Pass the query to [Store.Query], and decode the result with
// [ParseRange].
//
// The result has no more than most items, and has fewer if it would otherwise exceed [AnswerBytesMax]. RangeQuestion
// returns a [*KeySizeError] if from or to is longer than [KeyBytesMax].
func RangeQuestion(from, to string, most uint32) ([]byte, error) {
	if length := max(len(from), len(to)); length > KeyBytesMax {
		return nil, &KeySizeError{length}
	}
	question := binary.LittleEndian.AppendUint32([]byte{scan}, most)
	question = binary.LittleEndian.AppendUint16(question, uint16(len(from)))
	return append(append(question, from...), to...), nil
}

// Query executes a query from [GetQuestion] or [RangeQuestion], and returns the encoded result. An invalid query has
// the outcome [Malformed]. Code in the same process as the store can read more simply through [Store.View].
func (s *Store) Query(question []byte) []byte {
	if len(question) == 0 {
		return s.respond(Malformed, 0)
	}
	switch question[0] {
	case get:
		item, found := s.view.Get(string(question[1:]))
		if !found {
			return s.respond(NotFound, 0)
		}
		s.respond(Done, item.Revision)
		s.answer = append(s.answer, item.Value...)
		return s.answer
	case scan:
		return s.scan(question[1:])
	}
	return s.respond(Malformed, 0)
}

// rangeHeaderBytes is the length of a range's result before its items: the outcome, the revision, the flag for more
// items, and the count.
const rangeHeaderBytes = 14

func (s *Store) scan(question []byte) []byte {
	if len(question) < 6 {
		return s.respond(Malformed, 0)
	}
	most, length := binary.LittleEndian.Uint32(question), int(binary.LittleEndian.Uint16(question[4:]))
	question = question[6:]
	if len(question) < length {
		return s.respond(Malformed, 0)
	}
	from, to := string(question[:length]), string(question[length:])
	s.respond(Done, s.view.revision)
	s.answer = append(s.answer, 0, 0, 0, 0, 0)
	count := uint32(0)
	for item := range s.view.Range(from, to) {
		if count == most || count > 0 && len(s.answer)+len(item.Key)+len(item.Value) > AnswerBytesMax {
			s.answer[9] = 1
			break
		}
		s.answer = appendItem(s.answer, &item)
		count++
	}
	binary.LittleEndian.PutUint32(s.answer[10:], count)
	return s.answer
}

// ParseGet decodes the result of a [GetQuestion] query for key. It returns false if the key does not exist or the
// result is invalid. The item's Value shares its memory with answer.
func ParseGet(key string, answer []byte) (Item, bool) {
	if len(answer) < ResponseBytes || Outcome(answer[0]) != Done {
		return Item{}, false
	}
	return Item{Key: key, Revision: binary.LittleEndian.Uint64(answer[1:]), Value: answer[ResponseBytes:]}, true
}

// ParseRange decodes the result of a [RangeQuestion] query. It returns the items in key order, the store's revision at
// the time of the query, and whether the range has more items than the result holds. If answer is not a valid result,
// ok is false. The items' values share their memory with answer.
func ParseRange(answer []byte) (items []Item, revision uint64, more, ok bool) {
	if len(answer) < rangeHeaderBytes || Outcome(answer[0]) != Done {
		return nil, 0, false, false
	}
	revision, more = binary.LittleEndian.Uint64(answer[1:]), answer[9] == 1
	count, rest := binary.LittleEndian.Uint32(answer[10:]), answer[rangeHeaderBytes:]
	for range count {
		var item Item
		item, rest, ok = cutItem(rest)
		if !ok {
			return nil, 0, false, false
		}
		items = append(items, item)
	}
	return items, revision, more, len(rest) == 0
}
