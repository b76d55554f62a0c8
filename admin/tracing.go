package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// A TracesConfig tells [Traces] where to send spans, and how to label them. Only Collector is required.
type TracesConfig struct {
	// Collector is the URL of an OpenTelemetry collector that accepts OTLP over gRPC, such as http://127.0.0.1:4317.
	// The scheme https uses TLS. The scheme http does not, unless an environment variable such as
	// OTEL_EXPORTER_OTLP_CERTIFICATE gives the exporter a certificate.
	//
	// [Traces] checks only that the URL has a host. A URL with another scheme is passed to gRPC as its target, so a
	// mistyped scheme is accepted, and no spans arrive.
	Collector string
	// Server and Version identify this process in its spans. Server becomes the resource attribute service.instance.id,
	// and Version becomes service.version.
	Server, Version string
}

// Traces returns an OpenTelemetry tracer provider for the Tracing field of a service's or client's configuration. The
// provider exports spans in batches in the background, and drops the spans that the collector does not accept. Call its
// Shutdown method after the last span has ended, to export the remaining spans.
//
// The spans have the service name "driftless". The environment variables OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES
// override that name and the other attributes.
//
// Traces returns an error if c.Collector is not a URL with a host. It does not check that the collector is reachable.
func Traces(ctx context.Context, c *TracesConfig) (*sdktrace.TracerProvider, error) {
	// Given an invalid URL, the exporter would silently fall back to localhost.
	if at, err := url.Parse(c.Collector); err != nil || at.Host == "" {
		return nil, fmt.Errorf("admin: %q is not the URL of a collector, such as http://127.0.0.1:4317", c.Collector)
	}
	described, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", "driftless"), attribute.String("service.instance.id", c.Server), attribute.String("service.version", c.Version),
	), resource.WithFromEnv())
	if err != nil && !errors.Is(err, resource.ErrPartialResource) { // A malformed attribute is only left out.
		return nil, fmt.Errorf("admin: can't describe the server for traces: %w", err)
	}
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(c.Collector))
	if err != nil {
		return nil, fmt.Errorf("admin: no traces can be sent to %s: %w", c.Collector, err)
	}
	return sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(described)), nil
}
