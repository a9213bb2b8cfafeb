// The handler of send_email.
package main

import (
	"errors"
	"fmt"
	"log/slog"
	"mime"
	"net/mail"
	"net/smtp"
	"net/textproto"
	"os"

	"example.com/shop/jobq"
	"example.com/shop/shop"
)

const sender = "shop@example.com"

func main() {
	jobq.Handle(sendEmail)
}

func sendEmail(ctx *jobq.Context, email shop.Email) (any, error) {
	to, err := mail.ParseAddress(email.To)
	if err != nil {
		return nil, jobq.Fatal("%q is not an address", email.To)
	}
	err = smtp.SendMail(os.Getenv("SMTP_SERVER"), nil, sender, []string{to.Address}, compose(ctx, to, email))

	// A reply of 5xx is final. After any other error, jobq retries the job.
	var reply *textproto.Error
	if errors.As(err, &reply) && reply.Code >= 500 {
		return nil, jobq.Fatal("the server refused the mail: %v", err)
	}
	if err != nil {
		return nil, err
	}
	slog.Info("sent", "to", to.Address)
	return nil, nil
}

// compose returns the same message in every attempt, so that a mail client can drop a second copy.
func compose(ctx *jobq.Context, to *mail.Address, email shop.Email) []byte {
	const message = "From: %s\nTo: %s\nSubject: %s\nMessage-ID: <%s@example.com>\n" +
		"Content-Type: text/plain; charset=utf-8\n\n%s\n"
	subject := mime.QEncoding.Encode("utf-8", email.Subject)
	return fmt.Appendf(nil, message, sender, to, subject, ctx.Job().ID, email.Body)
}
