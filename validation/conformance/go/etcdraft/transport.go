// The transport follows etcd's rafthttp (stream.go, peer.go and pipeline.go), without HTTP and without the second
// stream for log entries. A member dials each peer and reads that peer's messages from the connection. While a peer
// has not dialled, messages to it are posted one by one.

package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"leadersim/conformance/internal/support"
)

const (
	silence = 5 * time.Second        // ConnReadTimeout
	redial  = 100 * time.Millisecond // DialRetryFrequency
	posters = 4                      // connPerPipeline
	posting = 0                      // The first byte of a connection is this, or the ID of a member that wants a stream.
)

// A peer needs no lock, because goroutines are not preempted under WASI.
type peer struct {
	address     string
	dialTimeout time.Duration
	stream      net.Conn
	posts       chan []byte
}

func startPeer(me uint64, address string, dialTimeout time.Duration, node raft.Node) *peer {
	p := &peer{address: address, dialTimeout: dialTimeout, posts: make(chan []byte, 64)}
	go p.read(me, node)
	for range posters {
		go p.post()
	}
	go func() {
		for range time.Tick(silence / 3) {
			p.write(frame(nil))
		}
	}()
	return p
}

// frame prefixes data with its length. An empty frame is a link heartbeat.
func frame(data []byte) []byte {
	return append(binary.AppendUvarint(nil, uint64(len(data))), data...)
}

// step passes the message of the next frame to node.
func step(from *bufio.Reader, node raft.Node) error {
	size, err := binary.ReadUvarint(from)
	if err != nil || size == 0 {
		return err
	}
	data, message := make([]byte, size), &pb.Message{}
	if _, err = io.ReadFull(from, data); err != nil {
		return err
	}
	proto.Unmarshal(data, message)
	return node.Step(context.Background(), message)
}

func (p *peer) send(message *pb.Message) {
	data := frame(support.Must(proto.Marshal(message)))
	if p.stream != nil {
		p.write(data)
	} else if len(p.posts) < cap(p.posts) {
		p.posts <- data
	}
}

func (p *peer) write(data []byte) {
	if p.stream == nil {
		return
	}
	if _, err := p.stream.Write(data); err != nil {
		p.attach(nil)
	}
}

func (p *peer) attach(stream net.Conn) {
	if p.stream != nil {
		p.stream.Close()
	}
	p.stream = stream
}

func (p *peer) post() {
	for data := range p.posts {
		if conn, err := net.DialTimeout("tcp", p.address, p.dialTimeout); err == nil {
			conn.Write(append([]byte{posting}, data...))
			conn.Read(make([]byte, 1))
			conn.Close()
		}
	}
}

func (p *peer) read(me uint64, node raft.Node) {
	for {
		next := time.Now().Add(redial)
		if conn, err := net.DialTimeout("tcp", p.address, p.dialTimeout); err == nil {
			conn.Write([]byte{byte(me)})
			for from := bufio.NewReader(conn); err == nil; err = step(from, node) {
				conn.SetReadDeadline(time.Now().Add(silence))
			}
			conn.Close()
		}
		time.Sleep(time.Until(next))
	}
}

// serve accepts the requests for streams, and the posted messages.
func serve(address string, peers map[uint64]*peer, node raft.Node) {
	listener := support.Must(net.Listen("tcp", address))
	for {
		conn := support.Must(listener.Accept())
		go func() {
			from := bufio.NewReader(conn)
			if id, err := from.ReadByte(); err == nil && id != posting {
				peers[uint64(id)].attach(conn)
				return
			}
			step(from, node)
			conn.Close()
		}()
	}
}
