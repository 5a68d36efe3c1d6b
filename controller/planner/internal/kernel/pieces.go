package kernel

// pieces allocates values, many at a time, because a claim or a broker failure needs a great many.
type pieces[T any] struct{ left []T }

func (p *pieces[T]) next() *T {
	if len(p.left) == 0 {
		p.left = make([]T, 64)
	}
	v := &p.left[0]
	p.left = p.left[1:]
	return v
}
