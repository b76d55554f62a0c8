module github.com/driftless-raft/driftless/internal/viewer/test

go 1.26.0

require (
	github.com/chromedp/cdproto v0.160.12
	github.com/chromedp/chromedp v0.24.2
	github.com/driftless-raft/driftless v0.0.0
)

require (
	github.com/anishathalye/porcupine v1.3.1 // indirect
	github.com/go-json-experiment/json v1.27.2 // indirect
)

replace github.com/driftless-raft/driftless => ../../..
