// Package btree reads the rows of a damaged SQLite database from its pages. SQLite stops at the first damaged page of a
// table, and cannot reach the pages below it. The format is described at https://www.sqlite.org/fileformat2.html.
//
// No content makes the package panic or loop. It cannot tell an outdated page from a current one.
package btree

import (
	"encoding/binary"
	"iter"
)

// File is a database whose pages have no reserved bytes.
type File struct {
	Pages uint32
	// Read returns a page, counting from 1, or nil if it is unreadable. Pages have the same size, of at least 512 bytes.
	Read func(n uint32) []byte
}

// Row is an entry of a table or an index. Its values are nil, or of type int64, string or []byte.
type Row struct {
	HasID  bool // it is of a table with row IDs
	ID     int64
	Values []any
	// Cut is set if the rest of the row is unreadable. The values that it had are nil.
	Cut bool
}

// The types of b-tree pages.
const (
	indexInterior = 2
	tableInterior = 5
	indexLeaf     = 10
	tableLeaf     = 13
)

const (
	fileHeaderSize = 100
	freelistOffset = 32 // in that header
)

// node is a page of a b-tree.
type node struct {
	kind     byte
	size     int
	children []uint32
	cells    [][]byte // those that hold rows, each from the size of its payload to the end of the page
	damaged  bool     // some cells are missing
}

func (f File) page(n uint32) []byte {
	if n == 0 || n > f.Pages {
		return nil
	}
	return f.Read(n)
}

func (f File) node(n uint32) node {
	page := f.page(n)
	if page == nil {
		return node{damaged: true}
	}
	header := page
	if n == 1 {
		header = page[fileHeaderSize:]
	}
	nd, pointers := node{kind: header[0], size: len(page)}, header[8:]
	interior := nd.kind == indexInterior || nd.kind == tableInterior
	if interior {
		pointers = header[12:]
	} else if nd.kind != indexLeaf && nd.kind != tableLeaf {
		return node{damaged: true}
	}
	for i := range min(int(binary.BigEndian.Uint16(header[3:])), len(pointers)/2) {
		at := int(binary.BigEndian.Uint16(pointers[2*i:]))
		if at < len(page)-len(pointers) || at+4 > len(page) {
			nd.damaged = true
			continue
		}
		cell := page[at:]
		if interior {
			nd.children, cell = append(nd.children, binary.BigEndian.Uint32(cell)), cell[4:]
		}
		if nd.kind != tableInterior {
			nd.cells = append(nd.cells, cell)
		}
	}
	if interior {
		nd.children = append(nd.children, binary.BigEndian.Uint32(header[8:]))
	}
	return nd
}

// walk yields the pages of a tree, and adds them to seen. A page that is already there counts as damaged.
func (f File) walk(root uint32, seen []bool) iter.Seq[node] {
	return func(yield func(node) bool) {
		for queue := []uint32{root}; len(queue) > 0; queue = queue[1:] {
			nd := node{damaged: true}
			if n := queue[0]; n <= f.Pages && !seen[n] {
				nd, seen[n] = f.node(n), true
			}
			if !yield(nd) {
				return
			}
			queue = append(queue, nd.children...)
		}
	}
}

// yieldRows yields the rows of a page, and reports whether to continue.
func (f File) yieldRows(nd node, yield func(Row) bool) bool {
	for _, cell := range nd.cells {
		if !yield(f.row(nd, cell)) {
			return false
		}
	}
	return true
}

// Rows yields the rows of the tree with the given root, in no particular order. A cut row without values stands for any
// number of unreadable ones.
func (f File) Rows(root uint32) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for nd := range f.walk(root, make([]bool, f.Pages+1)) {
			if nd.damaged && !yield(Row{Cut: true}) {
				return
			}
			if !f.yieldRows(nd, yield) {
				return
			}
		}
	}
}

// Orphans returns the rows of the pages that are neither free nor in one of the trees. It reads the whole file once, however often
// the result is used.
func (f File) Orphans(roots []uint32) iter.Seq[Row] {
	owned := make([]bool, f.Pages+1)
	for _, root := range roots {
		for range f.walk(root, owned) {
			continue
		}
	}
	f.addFree(owned)
	var orphans []uint32
	for n := uint32(2); n <= f.Pages; n++ {
		if !owned[n] && len(f.node(n).cells) > 0 {
			orphans = append(orphans, n)
		}
	}
	return func(yield func(Row) bool) {
		for _, n := range orphans {
			if !f.yieldRows(f.node(n), yield) {
				return
			}
		}
	}
}

// addFree adds the pages of the freelist, which still hold the rows that were deleted from them.
func (f File) addFree(seen []bool) {
	header := f.page(1)
	if header == nil {
		return
	}
	for n := binary.BigEndian.Uint32(header[freelistOffset:]); ; {
		trunk := f.page(n)
		if trunk == nil || seen[n] {
			return
		}
		seen[n] = true
		leaves := trunk[8:]
		for i := range min(binary.BigEndian.Uint32(trunk[4:]), uint32(len(leaves)/4)) {
			if leaf := binary.BigEndian.Uint32(leaves[4*i:]); leaf <= f.Pages {
				seen[leaf] = true
			}
		}
		n = binary.BigEndian.Uint32(trunk)
	}
}
