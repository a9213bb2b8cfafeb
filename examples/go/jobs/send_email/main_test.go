package main

import (
	"testing"

	"example.com/shop/jobq"
	"example.com/shop/shop"
)

func TestAnInvalidAddressIsNotRetried(t *testing.T) {
	_, err := jobq.Attempt(&jobq.Fake{}, sendEmail, shop.Email{To: "ana@example.com\nBcc: everyone@example.com"})
	if jobq.AnswerOf(err).Kind != jobq.KindFatal {
		t.Fatalf("got %v", err)
	}
}
