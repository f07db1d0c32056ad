// Command csicall calls a CSI driver, once it listens. The request and the response are in JSON.
//
// Usage: csicall SOCKET SERVICE METHOD REQUEST
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

func call(socket, serviceName, methodName, text string) error {
	service := (&csi.ProbeRequest{}).ProtoReflect().Descriptor().ParentFile().Services().ByName(protoreflect.Name(serviceName))
	if service == nil || service.Methods().ByName(protoreflect.Name(methodName)) == nil {
		return fmt.Errorf("unknown method %s.%s", serviceName, methodName)
	}
	method := service.Methods().ByName(protoreflect.Name(methodName))
	request, response := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	if err := protojson.Unmarshal([]byte(text), request); err != nil {
		return err
	}
	conn, err := grpc.NewClient("unix:"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := conn.Invoke(ctx, fmt.Sprintf("/%s/%s", service.FullName(), methodName), request, response, grpc.WaitForReady(true)); err != nil {
		return err
	}
	_, err = fmt.Println(protojson.Format(response))
	return err
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: csicall SOCKET SERVICE METHOD REQUEST")
	}
	if err := call(os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}
