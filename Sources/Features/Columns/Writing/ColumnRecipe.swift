/// How a column file is made.
package struct ColumnRecipe: Equatable, Sendable {
    let blockRows: Int
    /// After an expiry, revision 1 may follow earlier revisions that this node still has or gets
    /// back. Otherwise it needs no look-up in the index, which halves the work.
    let mayRevisionsRestart: Bool

    package init(blockRows: Int, mayRevisionsRestart: Bool) {
        self.blockRows = blockRows
        self.mayRevisionsRestart = mayRevisionsRestart
    }
}
