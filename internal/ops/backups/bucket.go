package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// uploadPartBytes is the size of an upload's parts, and so of its buffer. S3 accepts 10,000 parts, so a backup may have
// up to 156 GiB.
const uploadPartBytes = 16 << 20

// A bucket is a destination in S3-compatible storage.
type bucket struct {
	client *minio.Client
	name   string
	prefix string // empty, or with a slash at its end
}

// newBucket returns the destination for s3://BUCKET/PREFIX. The endpoint and the credentials come from the same
// environment variables as for the AWS tools. Errors never repeat a URL, since it may contain a password.
func newBucket(location string) (*bucket, error) {
	name, prefix, _ := strings.Cut(location, "/")
	prefix = strings.TrimSuffix(prefix, "/")
	if prefix != "" {
		prefix += "/"
	}
	switch {
	// Google Cloud Storage allows underscores. The library's lax check would also take HOST:PORT for a bucket's name.
	case s3utils.CheckValidBucketNameStrict(strings.ReplaceAll(name, "_", "-")) != nil:
		return nil, errors.New("s3:// must be followed by a bucket's name, as in s3://backups/prod; set the service's address in AWS_ENDPOINT_URL")
	case s3utils.CheckValidObjectName(prefix+file{suffix: unverifiedSuffix}.name()) != nil || strings.ContainsAny(prefix, "?#") || path.Clean("/"+prefix+"x") != "/"+prefix+"x":
		return nil, errors.New("the prefix must be a plain path, as in s3://backups/prod")
	}
	client, err := newClient()
	if err != nil {
		return nil, err
	}
	return &bucket{client: client, name: name, prefix: prefix}, nil
}

// newClient returns a client for the service that the environment names. It sends no request.
func newClient() (*minio.Client, error) {
	endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"))
	at, err := url.Parse(cmp.Or(endpoint, "https://s3.amazonaws.com"))
	if err != nil || at.Scheme != "https" && at.Scheme != "http" || at.User != nil || strings.Trim(at.Path, "/") != "" {
		return nil, errors.New("AWS_ENDPOINT_URL must be a URL without user and path, as in https://s3.example.com:9000")
	}
	region := cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), s3utils.GetRegionFromURL(*at))
	if isMisrouted(at, region) {
		return nil, fmt.Errorf("this release knows no region %q at amazonaws.com: correct AWS_REGION, or name another "+
			"service in AWS_ENDPOINT_URL, such as https://s3.eusc-de-east-1.amazonaws.eu", region)
	}
	client, err := minio.New(at.Host, &minio.Options{
		Secure: at.Scheme == "https", Region: region, Creds: newCredentials(), MaxRetries: 3, // the schedule retries, too
	})
	if err != nil {
		return nil, fmt.Errorf("AWS_ENDPOINT_URL: %w", err)
	}
	// The library would replace any name of Amazon's by the dual-stack one, which a firewall or a private endpoint may not know.
	client.SetS3EnableDualstack(endpoint == "" || strings.Contains(at.Host, "dualstack"))
	return client, nil
}

// isMisrouted reports whether the library would send a region's requests to us-east-1, as it does at Amazon for every region
// that its table lacks. The table is private, but a presigned URL shows the host, and takes no request if the region is given.
func isMisrouted(endpoint *url.URL, region string) bool {
	if !s3utils.IsAmazonEndpoint(*endpoint) || region == "" || region == "us-east-1" {
		return false
	}
	probe, err := minio.New(endpoint.Host, &minio.Options{Region: region, Creds: credentials.NewStaticV4("key", "secret", "")})
	if err != nil {
		return false // The real client reports the same error.
	}
	signed, err := probe.PresignedGetObject(context.Background(), "bucket", "object", time.Minute, nil)
	return err == nil && strings.HasSuffix(signed.Host, ".us-east-1.amazonaws.com")
}

func (b *bucket) String() string { return "s3://" + b.name + "/" + b.prefix }

func (b *bucket) list(ctx context.Context, prefix string) ([]string, error) {
	return b.listWithProgress(ctx, prefix, func() {})
}

func (b *bucket) listWithProgress(ctx context.Context, prefix string, progress func()) ([]string, error) {
	var names []string
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
		if object.Err != nil {
			return nil, object.Err
		}
		progress()
		names = append(names, strings.TrimPrefix(object.Key, b.prefix))
	}
	return names, ctx.Err() // the listing ends silently with its context
}

func (b *bucket) write(ctx context.Context, name string, from io.Reader) error {
	if added, is := parseName(name); is {
		b.abortUploads(ctx, added.cluster)
	}
	// The library sends Google a single stream, whose MD5 it can't know beforehand. Reading the backup back checks it anyway.
	inParts := !s3utils.IsGoogleEndpoint(*b.client.EndpointURL())
	options := minio.PutObjectOptions{PartSize: uploadPartBytes, SendContentMd5: inParts}
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, from, -1, options)
	return err
}

// abortUploads frees the parts that killed servers have uploaded: they take space, and no listing of objects shows them. Errors
// are ignored, because not every service or policy allows this.
func (b *bucket) abortUploads(ctx context.Context, cluster uint64) {
	core := minio.Core{Client: b.client}
	found, _ := core.ListMultipartUploads(ctx, b.name, b.prefix+namePrefix(cluster), "", "", "", 1000)
	for _, upload := range found.Uploads {
		if f, is := parseName(strings.TrimPrefix(upload.Key, b.prefix)); is && f.cluster == cluster {
			_ = core.AbortMultipartUpload(ctx, b.name, upload.Key, upload.UploadID)
		}
	}
}

func (b *bucket) read(ctx context.Context, name string) (io.ReadCloser, error) {
	return b.client.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
}

// rename copies within the service, since S3 can't rename.
func (b *bucket) rename(ctx context.Context, from, to string) error {
	source, target := minio.CopySrcOptions{Bucket: b.name, Object: b.prefix + from}, minio.CopyDestOptions{Bucket: b.name, Object: b.prefix + to}
	// Amazon copies more than 5 GiB only in parts. Google has no such limit, and can't copy in parts.
	if _, whole := b.client.CopyObject(ctx, target, source); whole != nil {
		if _, inParts := b.client.ComposeObject(ctx, target, source); inParts != nil {
			return fmt.Errorf("%w (and in parts: %w)", whole, inParts)
		}
	}
	_ = b.remove(ctx, from) // If the removal fails, the next backup attempt retries it, and reports a failure.
	return nil
}

func (*bucket) renamesByCopy() bool { return true }

func (b *bucket) remove(ctx context.Context, name string) error {
	return b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{})
}
