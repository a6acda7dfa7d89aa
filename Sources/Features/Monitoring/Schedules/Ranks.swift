extension Array where Element: FixedWidthInteger {
    /// The least value that `percent` of the values do not exceed (nearest rank); nil if there are none.
    /// Reorders them, in linear time (C. A. R. Hoare, "Algorithm 65: Find", 1961).
    mutating func percentile(_ percent: Int) -> Element? {
        isEmpty ? nil : select(rank: Swift.max((count * percent + 99) / 100 - 1, 0))
    }

    /// Both are 0 if there are no values.
    var quartiles: (lower: Element, upper: Element) {
        var values = self
        return (values.percentile(25) ?? 0, values.percentile(75) ?? 0)
    }

    /// The differences between neighbours.
    var gaps: [Element] { zip(self, dropFirst()).map { $1 - $0 } }

    /// The value that sorting would put at `rank`. Reorders the values.
    mutating func select(rank: Int) -> Element {
        var (low, high): (Int, Int) = (0, count - 1)
        var rounds: Int = 0
        while low < high {
            rounds += 1
            guard rounds <= 64 else {
                // Only values that were arranged against the choice of pivots get here.
                self[low...high].sort()
                break
            }
            let pivot: Element = self[low + (rounds &* 0x9E37_79B1) % (high - low + 1)]
            var (left, right): (Int, Int) = (low, high)
            while left <= right {
                while self[left] < pivot { left += 1 }
                while self[right] > pivot { right -= 1 }
                guard left <= right else { break }
                swapAt(left, right)
                (left, right) = (left + 1, right - 1)
            }
            if right < rank { low = left }
            if rank < left { high = right }
        }
        return self[rank]
    }
}
