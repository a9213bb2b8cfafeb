// Uses the clients of S3, HTTP APIs and SMTP as an application would.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/go-resty/resty/v2"
	"github.com/minio/minio-go/v7"
	miniocredentials "github.com/minio/minio-go/v7/pkg/credentials"
	mail "github.com/xhit/go-simple-mail/v2"

	"plugin.local/jobq"
)

type Payload struct {
	Check, Run string
	Servers    struct{ S3, Httpbin, Smtp, Smtps string }
}

var checks = map[string]func(context.Context, Payload) any{
	"aws":   useAWS,
	"minio": useMinio,
	"resty": useResty,
	"mail": func(_ context.Context, p Payload) any {
		return []any{sendMail(p.Servers.Smtp, mail.EncryptionSTARTTLS), sendMail(p.Servers.Smtps, mail.EncryptionSSLTLS)}
	},
}

var report = strings.Repeat("Zoë,12.50\n", 50_000)

func main() {
	jobq.Handle(func(ctx *jobq.Context, payload Payload) (any, error) { return checks[payload.Check](ctx, payload), nil })
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func digest(body io.ReadCloser) string {
	defer body.Close()
	return fmt.Sprintf("%x", sha256.Sum256(must(io.ReadAll(body))))
}

func useAWS(ctx context.Context, p Payload) any {
	keys := config.WithCredentialsProvider(credentials.NewStaticCredentialsProvider("example", "sesame", ""))
	settings := must(config.LoadDefaultConfig(ctx, config.WithRegion("us-east-1"), keys))
	client := s3.NewFromConfig(settings, func(options *s3.Options) {
		options.BaseEndpoint = &p.Servers.S3
		options.UsePathStyle = true
	})
	bucket := aws.String("aws-" + p.Run)
	key := aws.String("2026/märz.csv")
	must(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))
	must(client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader(report)}))
	listed := must(client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket})).Contents[0]
	stored := digest(must(client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key})).Body)
	_, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: aws.String("missing")})
	return []any{listed.Key, listed.Size, stored, errors.As(err, new(*types.NoSuchKey))}
}

func useMinio(ctx context.Context, p Payload) any {
	options := &minio.Options{Creds: miniocredentials.NewStaticV4("example", "sesame", ""), Secure: true}
	client := must(minio.New(must(url.Parse(p.Servers.S3)).Host, options))
	bucket := "minio-" + p.Run
	must(0, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	content := strings.NewReader(report)
	uploaded := must(client.PutObject(ctx, bucket, "report.csv", content, content.Size(), minio.PutObjectOptions{}))
	stored := digest(must(client.GetObject(ctx, bucket, "report.csv", minio.GetObjectOptions{})))
	_, err := client.StatObject(ctx, bucket, "missing", minio.StatObjectOptions{})
	return []any{uploaded.Size, stored, minio.ToErrorResponse(err).Code}
}

func useResty(ctx context.Context, p Payload) any {
	client := resty.New().SetBaseURL(p.Servers.Httpbin).SetRetryCount(2)
	client.AddRetryCondition(func(response *resty.Response, _ error) bool { return response.StatusCode() == 503 })
	var posted, login struct {
		Args, JSON map[string]any
		User       string
	}
	order := map[string]any{"name": "Zoë"}
	must(client.R().SetContext(ctx).SetQueryParam("page", "2").SetBody(order).SetResult(&posted).Post("/post"))
	must(client.R().SetContext(ctx).SetBasicAuth("shop", "sesame").SetResult(&login).Get("/basic-auth/shop/sesame"))
	unavailable := must(client.R().SetContext(ctx).Get("/status/503"))
	return []any{posted, login, unavailable.StatusCode(), unavailable.Request.Attempt}
}

// sendMail sends a message, and returns the server's refusal of another.
func sendMail(server string, encryption mail.Encryption) string {
	address := must(url.Parse(server))
	settings := mail.NewSMTPClient()
	settings.Host = address.Hostname()
	settings.Port = must(strconv.Atoi(address.Port()))
	settings.Username = "shop"
	settings.Password = "correct horse battery"
	settings.Encryption = encryption
	settings.KeepAlive = true
	client := must(settings.Connect())
	defer client.Close()

	message := func(to string) *mail.Email {
		letter := mail.NewMSG().SetFrom("shop@example.com").AddTo(to).SetSubject("Grüße")
		attachment := &mail.File{Name: "report.bin", Data: []byte(report)}
		return letter.SetBody(mail.TextPlain, "Your report").Attach(attachment)
	}
	must(0, message("ada@example.com").Send(client))
	return message("nobody@example.com").Send(client).Error()
}
