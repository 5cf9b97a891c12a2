package transport

import (
	"context"
	"errors"
	"fmt"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/peer"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

// Nodes before version 0.4 carry the frames of the rpc service in a gRPC stream. Only a rolling upgrade needs this file.

// streamWindow and connWindow allow a full frame in each direction.
const (
	streamWindow = 4 << 20
	connWindow   = 8 << 20
)

// newClient returns a gRPC client on conn. It never reconnects, because the link decides about
// that.
func newClient(target string, conn net.Conn) (*grpc.ClientConn, error) {
	once := make(chan net.Conn, 1)
	once <- conn
	cc, err := grpc.NewClient("passthrough:///"+target,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
			select {
			case c := <-once:
				return c, nil
			default:
				return nil, net.ErrClosed
			}
		}),
		grpc.WithDisableRetry(),
		grpc.WithNoProxy(),
		grpc.WithStaticStreamWindowSize(streamWindow),
		grpc.WithStaticConnWindowSize(connWindow),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage), grpc.MaxCallSendMsgSize(maxMessage)),
	)
	if err != nil {
		return nil, fmt.Errorf("new gRPC client: %w", err)
	}
	return cc, nil
}

// newPeerServer returns the gRPC server of the rpc service. The port handles TLS and the preamble.
func newPeerServer(p *Port) *grpc.Server {
	s := grpc.NewServer(
		grpc.ForceServerCodecV2(frameCodec{}),
		grpc.MaxRecvMsgSize(maxMessage),
		grpc.MaxSendMsgSize(maxMessage),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connWindow),
		grpc.WaitForHandlers(true),
	)
	clusterpb.RegisterPeerServer(s, &peerServer{port: p})
	return s
}

// peerServer implements clusterpb.Peer.
type peerServer struct {
	clusterpb.UnimplementedPeerServer
	port *Port
}

// Exchange serves the stream of one member.
func (s *peerServer) Exchange(stream clusterpb.Peer_ExchangeServer) error {
	info, ok := peer.FromContext(stream.Context())
	if !ok {
		return errors.New("the stream has no peer")
	}
	sender, ok := info.Addr.(idAddr)
	if !ok {
		return fmt.Errorf("the peer %s has no preamble", info.Addr)
	}
	return s.port.serveExchange(stream.Context(), string(sender), stream, func() {})
}

// frameCodec is gRPC's protobuf codec, but it writes frames that are encoded already.
type frameCodec struct{}

// Name returns the name of the standard codec, because the bytes are the same.
func (frameCodec) Name() string { return "proto" }

func (frameCodec) Marshal(v any) (mem.BufferSlice, error) {
	f, ok := v.(frame)
	if !ok {
		return nil, fmt.Errorf("encode frame: unexpected type %T", v)
	}
	b := make([]byte, f.SizeVT())
	_, err := f.MarshalToSizedBufferVT(b)
	return mem.BufferSlice{mem.SliceBuffer(b)}, err
}

func (frameCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(decodable)
	if !ok {
		return fmt.Errorf("decode frame: unexpected type %T", v)
	}
	b := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer b.Free()
	return m.UnmarshalVT(b.ReadOnlyData())
}
