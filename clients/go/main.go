// Signs in, sends a message and streams updates: go run . <host:port> <username> <password> [<to> <text>]
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"time"

	client "chat/parley/client/v1"
	content "chat/parley/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

func main() {
	ctx, waiting := context.Background(), grpc.WithDefaultCallOptions(grpc.WaitForReady(true))
	pings := grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second})
	channel := must(grpc.NewClient(os.Args[1], waiting, pings, grpc.WithTransportCredentials(insecure.NewCredentials())))
	auth, live := client.NewAuthServiceClient(channel), client.NewSessionServiceClient(channel)
	tokens := must(auth.SignUp(ctx, &client.SignUpRequest{Username: os.Args[2], Password: os.Args[3]})).Tokens
	fmt.Println("signed in as", tokens.UserId)
	if len(os.Args) > 5 {
		signed := metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+tokens.AccessToken)
		body := &content.Content{Message: &content.TextMessage{Text: &content.Text{Body: os.Args[5]}}}
		send := &client.SendRequest{To: os.Args[4], Body: body}
		fmt.Println("sent with sequence", must(client.NewMessagesServiceClient(channel).Send(signed, send)).Sequence)
	}
	syncToken, read := "", map[string]*client.ConversationCursor{}
	for { // Each iteration opens a connection and resumes where the previous one ended.
		resume := &client.Resume{SyncToken: syncToken, Cursors: slices.Collect(maps.Values(read))}
		connection := must(live.Connect(ctx))
		connection.Send(&client.ClientFrame{Id: 1, Hello: &client.Hello{Token: tokens.AccessToken, Resume: resume}})
		for frame, err := connection.Recv(); err == nil; frame, err = connection.Recv() {
			for _, item := range frame.GetRows().GetItems() {
				for _, row := range item.Rows {
					fmt.Printf("%s: %s\n", row.SenderUserId, row.GetBody().GetMessage().GetText().GetBody())
				}
				id := item.ConversationId
				read[id] = &client.ConversationCursor{ConversationId: id, Epoch: item.Epoch, Sequence: item.Head}
			}
			syncToken = cmp.Or(frame.GetCaughtUp().GetSyncToken(), frame.GetToken().GetSyncToken(), syncToken)
			if frame.Ping != nil {
				connection.Send(&client.ClientFrame{Pong: &client.Pong{}})
			}
		}
		time.Sleep(time.Second)
		tokens = must(auth.Refresh(ctx, &client.RefreshRequest{RefreshToken: tokens.RefreshToken})).Tokens
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
