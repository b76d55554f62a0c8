package backups

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// newCredentials returns credentials for S3, which are looked up when they are first needed.
func newCredentials() *credentials.Credentials {
	return credentials.New(&requiredProvider{Provider: chooseProvider()})
}

// chooseProvider picks one source of credentials according to the environment variables that are set. The library's
// chain of providers would hide why a source has failed, and continue anonymously. Unlike the AWS tools, chooseProvider
// uses the instance metadata service only on request, because on other machines that service's address may belong to
// anything.
func chooseProvider() credentials.Provider {
	isSet := func(name string) bool { return os.Getenv(name) != "" }
	switch {
	case isSet("AWS_ACCESS_KEY_ID"):
		return &credentials.EnvAWS{}
	case isSet("AWS_WEB_IDENTITY_TOKEN_FILE"), isSet("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), isSet("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
		strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "false"):
		return &credentials.IAM{}
	}
	return &credentials.FileAWSCredentials{}
}

// requiredProvider makes a provider fail instead of returning empty credentials. The error explains how to supply
// credentials.
type requiredProvider struct {
	credentials.Provider
	// hasExpiry says that the last credentials had an expiry time, as those of a credential_process usually do.
	hasExpiry bool
}

// RetrieveWithCredContext implements [credentials.Provider].
func (r *requiredProvider) RetrieveWithCredContext(ctx *credentials.CredContext) (credentials.Value, error) {
	value, err := r.Provider.RetrieveWithCredContext(ctx)
	r.hasExpiry = err == nil && !value.Expiration.IsZero()
	if err == nil && (value.AccessKeyID == "" || value.SecretAccessKey == "") {
		err = errors.New("the key or its secret is empty, or a file does not name it in lower case")
	}
	if err != nil {
		return credentials.Value{}, fmt.Errorf("there are no credentials (%w): set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "+
			"or AWS_EC2_METADATA_DISABLED=false for an instance's role", err)
	}
	return value, nil
}

// IsExpired implements [credentials.Provider]. Keys in the shared file never expire, so they are read for each request,
// and can be rotated without a restart.
func (r *requiredProvider) IsExpired() bool {
	_, fromFile := r.Provider.(*credentials.FileAWSCredentials)
	return (fromFile && !r.hasExpiry) || r.Provider.IsExpired()
}
