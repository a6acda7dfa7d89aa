extension Descriptions {
    /// Envelopes, errors, lists and headers.
    static let commonTable: String = """
        # Envelope
        code: The HTTP status of this response.
        status: The result as a fixed word. Each word has one HTTP status.
        message: The result as a sentence for people. Its wording may change.
        data: The result of the request. An error has it only with `not-ready`, and with `mandrill-email-failed`, where the event is recorded.
        reason: Names the cause where a status has several, such as `disks-full`. Later releases may add reasons.
        errors: Every faulty parameter of the request.
        account: The provider's account with which a sign-in was refused.
        session: The caller's session, with `session_view` or the status `client-required`.
        application: The application that the request acted for, with `application_view`.
        redirect: Where to send the user: the login's `redirect_url`, or the page at which to register.
        request_id: Identifies the request in the server's log, as the header `X-Request-Id` does.

        # Refusal503.data
        outcome: `none` if nothing was appended, `unknown` if the event may have been. Retry in both cases.

        # Problem
        type: `urn:daybook:problem:` and the title; `about:blank` for a request that is not valid HTTP.
        title: The error as a fixed word, such as `invalid-param`.
        status: The HTTP status code of this response.
        detail: The cause as a sentence for people. Its wording may change.
        reason: Names the cause where a title has several, such as `disks-full`. Later releases may add reasons.
        request_id: Identifies the request in the server's log, as the header `X-Request-Id` does.
        errors: Every faulty parameter of the request.

        # Fault
        attr: The name of the faulty parameter.
        message: The kind of fault, in fixed words.
        detail: What is wrong with the value, or what is expected, for people.
        position: Where the error is in a query, in characters from 1.
        suggestion: A replacement for the term of the query at `position`.

        # Changed .data DeleteSsoResponse PutSsoResponse
        changed: Whether the change was made. It is false if `stop_at_lockout` stopped it.

        # Deleted
        deleted: Always true: what the request named no longer exists.

        # .kept_rights .password_users .carried .not_carried .administrators .tokens_reaching_all .roles_reaching_all
        # .may_register .tokens_ending_at_upgrade .roles_narrowing_at_upgrade .tokens_of_absent_users .revoked_tokens_tried
        count: How many users, tokens or roles there are in all, including those that `first` does not name.
        first: The names of some or all of the counted users, tokens or roles.

        # compatible
        token: The caller's token, if there is no `Authorization` header.
        application: The slug of the application to act for; by default the caller's. Only a session or an administrator's token may name another.

        # compatible create_session create_sso_session
        application_view: Adds `application` to the response; `full` includes the caller's permissions.
        session_view: Adds `session` to the response; `full` includes its user and roles.

        # index search_events
        count: Adds the number of all matches. In a search of events, ask for it on the first page.
        page.size: Rows in a page: 50 by default, at most 1,000.
        page.number: The page to return, from 1. It is ignored with `page.after`.
        page.after: The `data.next` of the previous page.
        sort.order: `asc` (the default) for ascending, or `desc` for descending.

        # index
        view: `full`, the default, returns whole rows. The other views return only the first attribute of each.
        search.term: A text to find in any attribute, ignoring case.
        search.attributes: Looks for `search.term` only in these attributes.
        filters: Up to 16 conditions as `ATTRIBUTE:VALUE`, such as `records:client`. All must hold.
        sort.by: The attribute to order by. In the order of ids, a page costs the same in any list, and the cursor survives the deletion of its row. In any other order that cursor gets 400.

        # ListTokensResponse.data ListSessionsResponse.data ListUsersResponse.data ListApplicationsResponse.data
        # ListRolesResponse.data ListServicesResponse.data ListRoutesResponse.data ListNotificationsResponse.data
        results: The rows of this page.
        count: The number of matches on all pages, if the request asked for it.
        next: The value to send as `page.after` for the next page. The last page has none.

        # headers
        Daybook-Log: Names the log. A restore makes a new one.
        Daybook-Events: Counts the events of a bulk post, as in `total=5, listed=5, refused=1, retry=0, first-failed=3`. `first-failed` counts from 1.
        Daybook-Ignored-Parameters: The unknown parameters of a request to a lenient route. They were ignored, except that a post keeps misspelt ones, and those that decide an outcome, in the event's notes.
        Daybook-Query-Time: The moment from which the relative times in `q` counted.
        Daybook-Query-Hint: Says why `q` may not select what was meant.
        Daybook-Times-Read: The moments that the request's times without an offset were read as. A date gives its beginning.
        Daybook-Last-Index: The index of the newest committed entry.
        Daybook-Next-Sequence: The end of the committed events.
        Daybook-As-Of: The last sequence that `as_of` includes, or `none`.
        Daybook-Written-By: Confirms that the parameter `written_by` was applied.
        Daybook-Revisions: Confirms that `revisions=any` was applied.
        Daybook-Stale-Age: With `stale=true`: everything acknowledged more than so many seconds before the request is included.
        Daybook-End: The log's next sequence, if `from` is beyond it.
        Daybook-Complete: Confirms that the parameter `complete` was applied.
        Daybook-Expired-Before: The sequence after the newest expired event, if the request reaches back so far.
        Daybook-Expired-Through: The `recorded_at` of the newest expired event.
        Daybook-Expired-In-Period: `false` if `since` rules the expired events out.
        Daybook-May-Lack: The reasons why events may be missing: `compacted`, `expired`, `erased` or `damaged`.
        Daybook-Removals: Confirms that `removals=true` was applied.
        Daybook-Fields: The fields that the rows are limited to, in their order.
        Daybook-From: The sequence that a time in `from` was read as.
        Preference-Applied: Confirms that the request was handled as a strict one.
        Retry-After: The seconds to wait before trying again.
        WWW-Authenticate: Asks for a bearer token.
        """
}
