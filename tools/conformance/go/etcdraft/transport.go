package main

import (
	"context"
	"encoding/gob"
	"net"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"leadersim/conformance/internal/support"
)

// As in etcd's rafthttp, each peer has a long-lived TCP stream, which is given up after this much silence and
// is kept alive three times as often.
const silence = 5 * time.Second

// send writes the messages of outbox to a peer. Messages are dropped while there is no stream.
func send(address string, dialTimeout time.Duration, outbox chan *pb.Message) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		conn, err := net.DialTimeout("tcp", address, dialTimeout)
		for len(outbox) > 0 {
			<-outbox
		}
		if err != nil {
			continue
		}
		ended := make(chan bool)
		go func() {
			defer close(ended)
			for err := error(nil); err == nil; _, err = conn.Read(make([]byte, 16)) {
				conn.SetReadDeadline(time.Now().Add(silence))
			}
		}()
		for stream, open := gob.NewEncoder(conn), true; open; {
			select {
			case message := <-outbox:
				stream.Encode(support.Must(proto.Marshal(message)))
			case _, open = <-ended:
			}
		}
		conn.Close()
	}
}

// receive passes the messages of all peers to node.
func receive(address string, node raft.Node) {
	listener := support.Must(net.Listen("tcp", address))
	for {
		conn := support.Must(listener.Accept())
		go func() {
			for err := error(nil); err == nil; time.Sleep(silence / 3) {
				_, err = conn.Write([]byte{0})
			}
		}()
		go func() {
			defer conn.Close()
			for stream, data := gob.NewDecoder(conn), []byte{}; stream.Decode(&data) == nil; {
				message := &pb.Message{}
				proto.Unmarshal(data, message)
				node.Step(context.Background(), message)
			}
		}()
	}
}
