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

// A TracesConfig says where traces go.
type TracesConfig struct {
	// Collector is the URL of an OTLP/gRPC collector, such as http://127.0.0.1:4317, or https for TLS.
	Collector string
	// Server and Version become the attributes service.instance.id and service.version.
	Server, Version string
}

// Traces returns a provider that exports spans in the background. Spans that the collector doesn't accept are lost.
// OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the attributes. Shut the provider down after the last span has ended.
func Traces(ctx context.Context, c *TracesConfig) (*sdktrace.TracerProvider, error) {
	if at, err := url.Parse(c.Collector); err != nil || at.Host == "" { // the exporter would fall back to localhost
		return nil, fmt.Errorf("admin: %q is not the URL of a collector, such as http://127.0.0.1:4317", c.Collector)
	}
	described, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", "driftless"), attribute.String("service.instance.id", c.Server), attribute.String("service.version", c.Version),
	), resource.WithFromEnv())
	if err != nil && !errors.Is(err, resource.ErrPartialResource) { // a malformed attribute is left out
		return nil, fmt.Errorf("admin: can't describe the server for traces: %w", err)
	}
	exporter, err := otlptracegrpc.New(ctx, otlptracegrpc.WithEndpointURL(c.Collector))
	if err != nil {
		return nil, fmt.Errorf("admin: no traces can be sent to %s: %w", c.Collector, err)
	}
	return sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(described)), nil
}
