package main

import (
	"net/http"

	"github.com/limpet-games/limpet/rooms/accounts"
	"github.com/limpet-games/limpet/rooms/host"
)

func init() {
	libraryKinds = append(libraryKinds, accounts.Kinds()...)
	host.Handle("/auth/", accounts.New(accounts.Config{}))
	host.HandleFunc("POST /portal", func(w http.ResponseWriter, r *http.Request) {
		accounts.SignIn(w, r, accounts.Login{Provider: "portal", Subject: "ann", Name: "Ann"})
	})
}
