// Command apiserver stands in for the Kubernetes API server. It stores one Lease durably, updates it by
// compare-and-swap, and serves it over TLS and HTTP/2.
package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"strconv"

	"leadersim/conformance/internal/support"
)

type lease struct {
	APIVersion string          `json:"apiVersion"`
	Kind       string          `json:"kind"`
	Metadata   map[string]any  `json:"metadata"` // Before v0.34, client-go sends a null in it.
	Spec       json.RawMessage `json:"spec"`
}

func main() {
	var stored *lease
	version := 0
	journal := support.OpenJournal(func(written lease) { stored, version = &written, version+1 })

	// WASI has one thread, and a goroutine yields only when it waits, so the state needs no lock.
	handle := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		var sent lease
		switch {
		case r.Method != "GET" && json.NewDecoder(r.Body).Decode(&sent) != nil:
			w.WriteHeader(http.StatusBadRequest)
		case r.Method != "POST" && stored == nil:
			w.WriteHeader(http.StatusNotFound)
		case r.Method == "POST" && stored != nil,
			r.Method == "PUT" && sent.Metadata["resourceVersion"] != strconv.Itoa(version):
			w.WriteHeader(http.StatusConflict)
		default:
			if r.Method != "GET" {
				sent.Metadata["resourceVersion"] = strconv.Itoa(version + 1)
				journal.Append(sent)
			}
			json.NewEncoder(w).Encode(stored)
		}
	}

	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	certificate := support.Must(x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.Public(), key))
	server := http.Server{Addr: os.Getenv("ADDRESS"), Handler: http.HandlerFunc(handle), TLSConfig: &tls.Config{
		Certificates:     []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		CurvePreferences: []tls.CurveID{tls.X25519},
	}}
	panic(server.ListenAndServeTLS("", ""))
}
