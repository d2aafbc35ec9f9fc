// Added to package net. WASI can accept, read and write, but it can neither listen nor connect, so the
// simulated machine offers these two as files that a program opens.

package net

import (
	"context"
	"os"
	"syscall"
)

func socket(ctx context.Context, net string, family, sotype, proto int, ipv6only bool, laddr, raddr sockaddr,
	_ func(context.Context, string, string, syscall.RawConn) error) (*netFD, error) {
	if sotype != syscall.SOCK_STREAM {
		return nil, os.NewSyscallError("socket", syscall.EPROTONOSUPPORT)
	}
	verb, at := "dial", raddr
	if raddr == nil {
		verb, at = "listen", laddr
	}
	s, err := syscall.Open("/net/"+verb+"/"+at.String(), syscall.O_RDWR, 0)
	if err != nil {
		return nil, os.NewSyscallError(verb, err)
	}
	fd := newFD("tcp", s)
	fd.family, fd.sotype = family, sotype
	if err = fd.init(); err == nil && raddr == nil {
		fd.laddr = laddr
	} else if err == nil {
		fd.raddr, err = raddr, connected(ctx, fd)
	}
	if err != nil {
		fd.Close()
		return nil, err
	}
	return fd, nil
}

// connected waits for the handshake. An empty write returns EAGAIN while it is in progress, and then its result.
func connected(ctx context.Context, fd *netFD) (failed error) {
	defer context.AfterFunc(ctx, func() { fd.pfd.SetWriteDeadline(aLongTimeAgo) })()
	err := fd.pfd.RawWrite(func(s uintptr) bool {
		_, failed = syscall.Write(int(s), nil)
		return failed != syscall.EAGAIN
	})
	if ctx.Err() != nil {
		return mapErr(ctx.Err())
	}
	if err != nil {
		return err
	}
	return os.NewSyscallError("connect", failed)
}
