// Prints the possible mutations of the given Go files as JSON:
//
//	go run mutate.go -- main.go server.go
//
// A mutation skips a statement or negates a condition whenever mutationIsActive, which scope.go defines, returns true.
// It adds no line, so `--vary FILE:LINE` names the same constant in every mutant.
package main

import (
	"encoding/json"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"log"
	"os"
)

// A mutation puts Prefix and Suffix around the bytes from Start to End.
type mutation struct {
	Kind   string `json:"kind"`
	File   string `json:"file"`
	Line   int    `json:"line"`
	Start  int    `json:"start"`
	End    int    `json:"end"`
	Prefix string `json:"prefix"`
	Suffix string `json:"suffix"`
}

type collector struct {
	files     *token.FileSet
	mutations []mutation
}

func main() {
	flag.Parse()

	c := collector{files: token.NewFileSet(), mutations: []mutation{}}
	for _, path := range flag.Args() {
		file, err := parser.ParseFile(c.files, path, nil, 0)
		if err != nil {
			log.Fatal(err)
		}
		ast.Inspect(file, c.visit)
	}

	if err := json.NewEncoder(os.Stdout).Encode(c.mutations); err != nil {
		log.Fatal(err)
	}
}

func (c *collector) visit(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.BlockStmt:
		c.skipEach(node.List, isSkippable)
	case *ast.CaseClause:
		c.skipEach(node.Body, isSkippable)
	case *ast.CommClause:
		c.skipEach(node.Body, isSkippable)
	case *ast.ForStmt:
		if node.Cond != nil {
			c.negate(node.Cond)
		}
	case *ast.IfStmt:
		c.negate(node.Cond)
		// Anywhere else, the compiler may require the return statement.
		if node.Else == nil {
			c.skipEach(node.Body.List, isReturn)
		}
	}
	return true
}

func (c *collector) negate(condition ast.Expr) {
	c.add("negate", condition, "(", ") != mutationIsActive()")
}

func (c *collector) skipEach(statements []ast.Stmt, matches func(ast.Stmt) bool) {
	for _, statement := range statements {
		if matches(statement) {
			c.add("skip", statement, "if !mutationIsActive() { ", " }")
		}
	}
}

func (c *collector) add(kind string, node ast.Node, prefix, suffix string) {
	start, end := c.files.Position(node.Pos()), c.files.Position(node.End())
	c.mutations = append(c.mutations, mutation{kind, start.Filename, start.Line, start.Offset, end.Offset, prefix, suffix})
}

func isReturn(statement ast.Stmt) bool {
	_, ok := statement.(*ast.ReturnStmt)
	return ok
}

// isSkippable reports whether the statement does more than logging, and the program compiles without it.
func isSkippable(statement ast.Stmt) bool {
	switch statement := statement.(type) {
	case *ast.AssignStmt:
		return statement.Tok != token.DEFINE
	case *ast.BranchStmt:
		return statement.Tok == token.BREAK || statement.Tok == token.CONTINUE
	case *ast.ExprStmt:
		name := firstIdentifier(statement.X)
		return name != "log" && name != "panic"
	case *ast.DeferStmt, *ast.GoStmt, *ast.IncDecStmt, *ast.RangeStmt, *ast.SendStmt:
		return true
	}
	return false
}

func firstIdentifier(expression ast.Expr) string {
	switch expression := expression.(type) {
	case *ast.CallExpr:
		return firstIdentifier(expression.Fun)
	case *ast.SelectorExpr:
		return firstIdentifier(expression.X)
	case *ast.Ident:
		return expression.Name
	}
	return ""
}
