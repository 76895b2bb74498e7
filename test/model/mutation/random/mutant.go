package main

import (
	"fmt"
	"go/ast"
	"go/token"
	"strings"
)

// A mutant is one small change to the body of a function.
type mutant struct {
	file      *file
	function  *ast.FuncDecl
	statement ast.Stmt // the innermost one in a block that contains the change
	from, to  token.Pos
	text      string // replaces the source between from and to

	number, functionNumber int // in a sample; see package chosen
}

// String names the mutant. The name stays the same as long as its file does.
func (m *mutant) String() string {
	at := m.file.positions.Position(m.from)
	old := strings.Join(strings.Fields(m.file.between(m.from, m.to)), " ")
	change := fmt.Sprintf("%s becomes %s", old, m.text)
	if m.text == "" {
		change = fmt.Sprintf("delete %.70s", old)
	}
	return strings.TrimSpace(fmt.Sprintf("%s:%d:%d: %s", m.file.path, at.Line, at.Column, change))
}

// literal returns the mutated body as a function literal, which sees the parameters of the original.
func (m *mutant) literal() string {
	results := ""
	if r := m.function.Type.Results; r != nil {
		results = m.file.between(r.Pos(), r.End())
	}
	body := m.function.Body
	return "func() " + results + m.file.between(body.Pos(), m.from) + m.text + m.file.between(m.to, body.End())
}

// replacements has what each operator may become. A comparison is inverted, or its boundary moved.
var replacements = map[token.Token][]token.Token{
	token.EQL: {token.NEQ}, token.NEQ: {token.EQL},
	token.LSS: {token.LEQ, token.GEQ}, token.LEQ: {token.LSS, token.GTR},
	token.GTR: {token.GEQ, token.LEQ}, token.GEQ: {token.GTR, token.LSS},
	token.LAND: {token.LOR}, token.LOR: {token.LAND},
	token.ADD: {token.SUB}, token.SUB: {token.ADD},
	token.MUL: {token.QUO}, token.QUO: {token.MUL}, token.REM: {token.QUO},
	token.AND: {token.OR}, token.OR: {token.AND},
	token.SHL: {token.SHR}, token.SHR: {token.SHL},
	token.ADD_ASSIGN: {token.SUB_ASSIGN}, token.SUB_ASSIGN: {token.ADD_ASSIGN},
	token.INC: {token.DEC}, token.DEC: {token.INC},
}

var oppositeBuiltin = map[string]string{"min": "max", "max": "min"}

// mutantsOf returns every mutant of a function, including those that do not compile.
func mutantsOf(f *file, function *ast.FuncDecl) (mutants []*mutant) {
	ast.PreorderStack(function.Body, nil, func(n ast.Node, stack []ast.Node) bool {
		if isPanic(n) {
			return false // no correct program gets here, so no test could notice a change
		}
		statement := innermostStatement(append(stack, n))
		change := func(from, to token.Pos, text string) {
			mutants = append(mutants, &mutant{file: f, function: function, statement: statement, from: from, to: to, text: text})
		}
		swap := func(at token.Pos, operator token.Token) {
			for _, other := range replacements[operator] {
				change(at, at+token.Pos(len(operator.String())), other.String())
			}
		}
		if n == statement && isDeletable(statement) {
			change(n.Pos(), n.End(), "")
		}
		switch n := n.(type) {
		case *ast.BinaryExpr:
			swap(n.OpPos, n.Op)
			if (n.Op == token.ADD || n.Op == token.SUB) && f.between(n.Y.Pos(), n.Y.End()) == "1" {
				change(n.OpPos, n.End(), "")
			}
		case *ast.AssignStmt:
			swap(n.TokPos, n.Tok)
		case *ast.IncDecStmt:
			swap(n.TokPos, n.Tok)
		case *ast.UnaryExpr:
			if n.Op == token.NOT {
				change(n.OpPos, n.OpPos+1, "")
			}
		case *ast.CallExpr:
			if other := oppositeBuiltin[calledName(n)]; other != "" {
				change(n.Fun.Pos(), n.Fun.End(), other)
			}
		}
		return true
	})
	return mutants
}

// innermostStatement returns the last node of a path that another statement can be put in front of.
func innermostStatement(path []ast.Node) ast.Stmt {
	for i := len(path) - 1; i > 0; i-- {
		switch path[i].(type) {
		case *ast.CaseClause, *ast.CommClause:
			continue
		}
		statement, ok := path[i].(ast.Stmt)
		switch parent := path[i-1].(type) {
		case *ast.BlockStmt, *ast.CaseClause:
			if ok {
				return statement
			}
		case *ast.CommClause:
			if ok && statement != parent.Comm {
				return statement
			}
		}
	}
	return nil
}

func isDeletable(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.ExprStmt, *ast.IncDecStmt, *ast.ReturnStmt, *ast.BranchStmt, *ast.DeferStmt, *ast.GoStmt, *ast.SendStmt:
		return true
	}
	return false
}

func isPanic(n ast.Node) bool {
	statement, ok := n.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := statement.X.(*ast.CallExpr)
	return ok && calledName(call) == "panic"
}

func calledName(call *ast.CallExpr) string {
	if name, ok := call.Fun.(*ast.Ident); ok {
		return name.Name
	}
	return ""
}
