// A large program: presigns a request with a client of the AWS SDK, and prints the URL.
//
//	go-aws SERVICE OPERATION < INPUT.json
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"time"

	"github.com/aws/aws-sdk-go/aws/request"
	"github.com/aws/aws-sdk-go/aws/session"
	"github.com/aws/aws-sdk-go/service/dynamodb"
	"github.com/aws/aws-sdk-go/service/s3"
)

func main() {
	config := session.Must(session.NewSession())
	clients := map[string]any{"s3": s3.New(config), "dynamodb": dynamodb.New(config)}
	// Looking a method up by name, as text/template does too, makes the linker keep all methods.
	operation := reflect.ValueOf(clients[os.Args[1]]).MethodByName(os.Args[2] + "Request")
	input := reflect.New(operation.Type().In(0).Elem())
	if err := json.NewDecoder(os.Stdin).Decode(input.Interface()); err != nil {
		log.Fatal(err)
	}
	url, err := operation.Call([]reflect.Value{input})[0].Interface().(*request.Request).Presign(time.Hour)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Print(url)
}
