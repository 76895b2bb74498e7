package node

// TokensLeft is how many more grants the table can make.
func (n *Node) TokensLeft() uint64 { return n.table.TokensLeft() }
