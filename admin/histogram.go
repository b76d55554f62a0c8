package admin

import (
	"encoding/hex"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/driftless-raft/driftless/server"
)

// A histogram shows durations in both ways that Prometheus knows: in buckets of an octave
// each, and as a native histogram for servers that support it, with the server's full resolution.
type histogram struct {
	prometheus.Metric // with its description and labels
	*server.Durations
	exemplar server.Exemplar
}

// firstOctave is the octave of the first classic bucket: 15 µs.
const firstOctave = 4

// nativeSchema says that native buckets are a fourth of an octave each, as the server's are.
const nativeSchema = 2

// Write implements [prometheus.Metric].
func (h histogram) Write(to *dto.Metric) error {
	if err := h.Metric.Write(to); err != nil {
		return err
	}
	to.Gauge = nil
	shown := &dto.Histogram{
		Schema: new(int32(nativeSchema)), ZeroThreshold: new(h.Bound(0)), ZeroCount: &h.Counts[0],
		SampleSum: new(h.Sum.Seconds()),
	}
	all := uint64(0)
	for i, count := range h.Counts {
		all += count
		octave := i / server.BucketsPerDoubling
		if last := i == len(h.Counts)-1; i%server.BucketsPerDoubling == 0 && octave >= firstOctave && !last {
			shown.Bucket = append(shown.Bucket, &dto.Bucket{CumulativeCount: new(all), UpperBound: new(h.Bound(i))})
		}
	}
	h.addExemplar(shown.Bucket)
	shown.SampleCount = &all
	h.native(shown)
	to.Histogram = shown
	return nil
}

// addExemplar attaches the exemplar to the bucket that counts its duration.
func (h histogram) addExemplar(buckets []*dto.Bucket) {
	took := h.exemplar.Took.Seconds()
	i := slices.IndexFunc(buckets, func(b *dto.Bucket) bool { return took <= b.GetUpperBound() })
	if h.exemplar.Trace == (server.Trace{}) || i < 0 {
		return
	}
	buckets[i].Exemplar = &dto.Exemplar{
		Label: []*dto.LabelPair{{Name: new("trace_id"), Value: new(hex.EncodeToString(h.exemplar.Trace.ID[:]))}},
		Value: &took, Timestamp: timestamppb.New(h.exemplar.At),
	}
}

// native fills in the non-empty native buckets, as spans with delta-encoded counts.
func (h histogram) native(into *dto.Histogram) {
	one := 0 // the bucket that ends at a second, which has the number 0
	for h.Bound(one) < 1 {
		one++
	}
	before, next := int64(0), 0
	for i := 1; i < len(h.Counts); i++ {
		if h.Counts[i] == 0 {
			continue
		}
		if number := i - one; len(into.PositiveSpan) == 0 || number != next {
			into.PositiveSpan = append(into.PositiveSpan, &dto.BucketSpan{Offset: new(int32(number - next)), Length: new(uint32)})
			next = number
		}
		*into.PositiveSpan[len(into.PositiveSpan)-1].Length++
		next++
		count := int64(h.Counts[i])
		into.PositiveDelta = append(into.PositiveDelta, count-before)
		before = count
	}
}
