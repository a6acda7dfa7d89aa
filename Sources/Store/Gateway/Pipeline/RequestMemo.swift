import Records

/// The results that a request keeps when it is planned again.
package struct RequestMemo: Sendable {
    /// Where the time in `from` lies in the log.
    var start: StartPosition?
    /// The generation that an acknowledgement's subscription had when it arrived.
    var generation: RowGeneration?
    /// Whether the directory has every change that was confirmed when the request arrived.
    var isDirectoryCurrent: Bool = false

    package init() {}
}
