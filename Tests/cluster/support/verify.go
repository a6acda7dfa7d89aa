// Checks a log with the packages that check Go's own: verify URL VKEY TOKEN [OLD_CHECKPOINT] < leaves
//
// Each line of the input is a sequence and its leaf hash in hexadecimal. The last line of the output is
// the checkpoint's size. Proofs are made from tiles; only where a tile has expired is the log asked for one.
package main

import (
	"bufio"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

var errExpired = errors.New("expired")

type server struct{ url, token string }

func (s server) get(path string) ([]byte, error) {
	request, err := http.NewRequest("GET", s.url+"/tlog/"+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+s.token)
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode == 404 && strings.Contains(string(body), "expired") {
		err = fmt.Errorf("%s: %w", path, errExpired)
	} else if err == nil && answer.StatusCode != 200 {
		err = fmt.Errorf("%s: %s: %s", path, answer.Status, body)
	}
	return body, err
}

func (s server) Height() int { return 8 }

func (s server) SaveTiles([]tlog.Tile, [][]byte) {}

func (s server) ReadTiles(tiles []tlog.Tile) ([][]byte, error) {
	var found [][]byte
	for _, tile := range tiles {
		// These packages name the height of tiles in their paths.
		bytes, err := s.get("tile/" + strings.TrimPrefix(tile.Path(), "tile/8/"))
		if err != nil {
			return nil, err
		}
		found = append(found, bytes)
	}
	return found, nil
}

func open(text []byte, verifier note.Verifier) tlog.Tree {
	signed, err := note.Open(text, note.VerifierList(verifier))
	check(err)
	lines := strings.Split(signed.Text, "\n")
	size, err := strconv.ParseInt(lines[1], 10, 64)
	check(err)
	root, err := base64.StdEncoding.DecodeString(lines[2])
	check(err)
	tree := tlog.Tree{N: size}
	copy(tree.Hash[:], root)
	return tree
}

// proof fetches hashes, which follow `skipped` lines, and the checkpoint that they lead to.
func (s server) proof(path string, skipped int, verifier note.Verifier) ([]tlog.Hash, tlog.Tree) {
	text, err := s.get(path)
	check(err)
	head, signed, _ := strings.Cut("\n"+string(text), "\n\n")
	var hashes []tlog.Hash
	for _, line := range strings.Split(head, "\n")[1+skipped:] {
		hash, err := tlog.ParseHash(line)
		check(err)
		hashes = append(hashes, hash)
	}
	return hashes, open([]byte(signed), verifier)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	log.SetFlags(0)
	log.SetOutput(os.Stdout)
	reader := server{os.Args[1], os.Args[3]}
	verifier, err := note.NewVerifier(os.Args[2])
	check(err)
	text, err := reader.get("checkpoint")
	check(err)
	tree := open(text, verifier)
	hashes := tlog.TileHashReader(tree, reader)
	if len(os.Args) > 4 {
		text, err := os.ReadFile(os.Args[4])
		check(err)
		old := open(text, verifier)
		proof, err := tlog.ProveTree(tree.N, old.N, hashes)
		if !errors.Is(err, errExpired) {
			check(err)
			check(tlog.CheckTree(proof, tree.N, tree.Hash, old.N, old.Hash))
		}
		proof, newest := reader.proof(fmt.Sprint("consistency?old=", old.N), 0, verifier)
		check(tlog.CheckTree(proof, newest.N, newest.Hash, old.N, old.Hash))
	}
	input := bufio.NewScanner(os.Stdin)
	for input.Scan() {
		var sequence int64
		var text string
		_, err := fmt.Sscan(input.Text(), &sequence, &text)
		check(err)
		leaf, err := hex.DecodeString(text)
		check(err)
		var hash tlog.Hash
		copy(hash[:], leaf)
		proof, err := tlog.ProveRecord(tree.N, sequence, hashes)
		signed := tree
		if errors.Is(err, errExpired) {
			proof, signed = reader.proof(fmt.Sprint("proof?sequence=", sequence), 3, verifier)
		} else {
			check(err)
		}
		check(tlog.CheckRecord(proof, signed.N, signed.Hash, sequence, hash))
	}
	check(input.Err())
	fmt.Println(tree.N)
}
