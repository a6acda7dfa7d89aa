import Linux

/// Rows of text in columns, for people.
package struct Table {
    package enum Alignment { case left, right }

    /// Characters to which the last column may be shortened so that it stays beside the others.
    private static let leastLastWidth = 20

    private let columns: [(title: String, alignment: Alignment)]
    private var rows: [[String]] = []
    /// For each row, the lines below it.
    private var remarks: [String] = []
    /// The widths of the columns in the lines that `drain` has returned; nil before the first.
    private var drainedWidths: [Int]?

    package var rowCount: Int { rows.count }

    package init(_ columns: [(title: String, alignment: Alignment)]) { self.columns = columns }

    /// `remarks` are indented below the row, and are not shortened.
    package mutating func append(_ row: [String], remarks: [String] = []) {
        precondition(row.count == columns.count, "\(row.count) cells in \(columns.count) columns")
        rows.append(row.map(Printable.text))
        self.remarks.append(remarks.map { "    \(Printable.text($0))\n" }.joined())
    }

    /// The table's lines, none longer than `width` characters. The last column may be shortened; columns that
    /// have no room follow below, behind the first one again.
    package func text(width: Int = StandardStream.output.terminalColumns ?? .max) -> String {
        let lines = [columns.map(\.title)] + rows
        var widths: [Int] = widest(lines)
        if columns.count > 1, widths.reduce(-2, { $0 + $1 + 2 }) > width {
            widths[0] = min(widths[0], max(width / 2, 1))
        }
        var blocks = [[0]]
        var room = width - widths[0] - 2
        for place in columns.indices.dropFirst() {
            let least = min(widths[place], place == columns.count - 1 ? Self.leastLastWidth : .max)
            if least > room, place > 1 {
                blocks.append([0])
                room = width - widths[0] - 2
            }
            blocks[blocks.count - 1].append(place)
            widths[place] = min(widths[place], max(room, 1))
            room -= widths[place] + 2
        }
        return blocks.map { block in
            zip(lines, [""] + remarks).map { cells, below in
                line(cells, block, widths) + (block == blocks[0] ? below : "")
            }.joined()
        }.joined(separator: "\n")
    }

    /// Removes the rows and returns their lines, unshortened; the first call also returns the titles.
    /// A column is at least as wide as in earlier calls.
    package mutating func drain() -> String {
        let titles: [[String]] = drainedWidths == nil ? [columns.map(\.title)] : []
        let (widths, places): ([Int], [Int]) = (widest(titles + rows), Array(columns.indices))
        var text: String = titles.map { line($0, places, widths) }.joined()
        for (cells, below) in zip(rows, remarks) { text += line(cells, places, widths) + below }
        (rows, remarks, drainedWidths) = ([], [], widths)
        return text
    }

    private func widest(_ lines: [[String]]) -> [Int] {
        columns.indices.map { place in
            lines.reduce(drainedWidths?[place] ?? 0) { max($0, TerminalWidth.of($1[place])) }
        }
    }

    private func line(_ cells: [String], _ places: [Int], _ widths: [Int]) -> String {
        let space = UInt8(ascii: " ")
        var bytes: [UInt8] = []
        bytes.reserveCapacity(widths.reduce(0) { $0 + $1 + 2 })
        for place in places {
            let cell: String = Self.shorten(cells[place], to: widths[place])
            let padding: Int = max(widths[place] - TerminalWidth.of(cell), 0)
            let before: Int = columns[place].alignment == .left ? 0 : padding
            bytes += repeatElement(space, count: before)
            bytes += cell.utf8
            bytes += repeatElement(space, count: padding - before + 2)
        }
        while bytes.last == space { bytes.removeLast() }
        bytes.append(UInt8(ascii: "\n"))
        return String(decoding: bytes, as: UTF8.self)
    }

    package static func shorten(_ text: String, to width: Int) -> String {
        guard TerminalWidth.of(text) > width else { return text }
        var room: Int = width - 1
        let kept: Substring = text.prefix { character in
            room -= TerminalWidth.of(character)
            return room >= 0
        }
        return kept + "…"
    }
}
