extension Descriptions {
    /// Tokens, sessions, users, applications, roles and sign-in.
    static let accessTable: String = """
        # create_token
        name: A label for people. For a ping key it is required, and names the host that uses it.
        kind: `app` (the default), `admin` or `ping`.
        permissions: Up to 64 permissions that the caller holds, such as `audit_events_fmp/create`; a star is a wildcard. By default an `app` token gets those of the role `application`, and an `admin` token all. A ping key has only `audit_events_fmp/create`.
        reach: The token's scope: the events of its `own` application, or of `all`. An `app` token gets that of the role `application` by default. An `admin` token always has `all`, and a ping key `own`.
        expires_at: When the token stops working. By default and at the latest that is when the caller's token does.

        # revoke_token
        id: The 16 public hexadecimal digits of the token.

        # Token MadeToken CreateTokenResponse.data RevokeTokenResponse.data
        id: The 16 public hexadecimal digits of the token.

        # Token MadeToken
        kind: `app` for a program, `admin` for an administrator, or `ping` for a key that only reports runs.
        application: The slug of the application that owns the token; empty for an administrator's token.
        name: A label for people.

        # Token CreateTokenResponse.data
        reach: The token's scope: the events of its `own` application, or of `all`.
        expires_at: When the token stops working; missing if never.

        # Token
        permissions: What the token may do, each as `RESOURCE/ACTION`; a star is a wildcard.
        made_by: The id of the token that created this one, or `SESSION/USER`.
        created_at: When the token was made.
        revoked_at: When the token was ended for good.
        last_used_on: The date of the token's latest recorded use; null if there is none.
        maker_deleted: The user who made the token, directly or through other tokens, no longer exists.

        # CreateTokenResponse.data
        token: The secret. It is shown only once, so a repeated request does not get it.

        # RevokeTokenResponse.data
        revoked: Always true: the token no longer works.

        # create_session
        email: The address under which the user is registered.
        password: The user's own password, as plain text.
        redirect_url: An HTTP or HTTPS URL that the response repeats as `redirect`.

        # create_session create_sso_session
        application: The slug of the application to log in to. A star picks one in which the user has a role: `planox2` if possible, otherwise the oldest.
        view: `summary` by default; `full` adds the session's user and roles.

        # create_session
        remember_me: True turns the user's `remember_me` on, so that this session does not expire; other sessions keep their limits. False keeps the limits for this session.

        # create_sso_session
        remember_me: Has no effect: `session_hours` limits a session from the provider.
        password: The password of the existing user with this address, to link the two accounts.

        # create_sso_session post_sso_test
        code: What the provider sent back with the browser.
        verifier: The secret that `sessions/begin_sso` returned.
        iss: The issuer that the provider sent back with the browser, if any.

        # read_session delete_session
        id: Names another session than the caller's. Another user's needs the permission.

        # Session
        id: The session's 16 public hexadecimal digits, where `token` is not shown.
        token: The session's secret, to send as a bearer token. It is shown only at login, and to requests that use this session. Lists never show it.
        user_id: The person who logged in.
        created_at: When the user logged in.
        expires_at: When the session ends; null if never.
        application: The slug of the application for which `roles` are listed.
        user: The profile of the person who logged in.
        records: The user's account types: `client`, `employee` or `liaison`.
        roles: The slugs of the user's roles in the session's `application`.

        # BeginSsoSessionResponse.data
        state: A value to keep, and to compare with the `state` that the browser brings back.
        verifier: A secret to keep, and to send to `sessions/create_sso`.
        url: The provider's page to send the browser to.

        # RefusedAccount
        email: The address that the provider gave.
        link_code: If a user with a password has this address: send it as `code` within 10 minutes, with the same `verifier` and that `password`.

        # User create_user update_user register_client
        first_name: The person's given name.
        last_name: The person's family name.
        phone: The person's telephone number.
        company_name: The organization that the person works for.

        # User create_user update_user
        email: The address with which the user logs in.
        records: The account types: `client`, `employee` or `liaison`. A user needs one before any role applies.
        roles: The assigned roles, each as `APPLICATION/ROLE`.
        remember_me: Whether the user's sessions may last without a time limit.
        cluster_administrator: Whether the user may do everything, in all applications.

        # User update_user
        assigned_roles_only: Whether the user's account types give no roles by themselves.

        # User AccessChanges.users
        id: The user's 16 hexadecimal digits, which never change.

        # User
        has_password: Whether a password is stored for the user.
        created_at: When the user was added.
        updated_at: When the user was last changed.
        last_used_on: The date of the user's latest recorded activity; null if there is none.
        linked: Whether the user is tied to an account at the sign-in provider.
        mapped_roles: The roles that the provider's claim gives, each as `APPLICATION/ROLE`.
        last_sign_in_at: When the user last came through the provider.
        suspended: Whether an administrator keeps the user out.

        # User .data
        active_tokens: After a user is deleted or suspended, or gets another `access`: the working tokens that the user made, if the caller may list them.

        # User Role .data DeleteSsoResponse GetSsoResponse PutSsoResponse
        access_changes: Who gains or loses access by this change. It is missing if the caller may not read the changed user.

        # create_user update_user
        password: Sets what the user logs in with. One's own is changed by `users/change_password`.
        access: `APPLICATION/LEVEL` with the level `viewer`, `auditor`, `cluster-auditor`, `editor` or `administrator`; or `none`. It sets account types, roles and marks in one change, and cannot be combined with them.

        # read_user update_user delete_user
        id: The user's 16 hexadecimal digits, or email address.

        # read_user
        email: Finds the user by this address, if there is no `id`.

        # update_user
        sso_subject: Moves the user's link to the provider's account with this `sub`. It needs a cluster administrator.

        # update_user delete_role
        stop_at_lockout: If the change locks somebody out, or may, it is not made: the response is 200 with `changed` false and the report.

        # change_password
        password: The password that the user has now.
        new_password: What the user logs in with from now on.

        # AccessChanges
        count: The number of affected users.
        locked_out: How many of the affected users can no longer log in.
        may_be_locked_out: Users whose known groups give no role any more. Their next sign-in decides.
        sessions_ended: How many sessions end with the change.
        summary: The report in paragraphs for people. Its wording may change.
        users: The affected users whom the caller may read, up to a limit. Locked-out users come first.

        # AccessChanges.summary
        who: The users that this paragraph is about.
        lines: The sentences about the users of this paragraph.

        # AccessChanges.summary.lines
        text: One sentence for people.
        command: A command line that goes with the sentence.

        # AccessChanges.users
        email: The address with which the user logs in.
        login: How the user gets in afterwards: `password`, `provider`, `provider_if_mapped` or `provider_if_carried`. Other values say why the user cannot.
        locked_out: Whether the change takes away the user's last way to log in.
        sessions_ended: How many of this user's sessions end with the change.
        cluster_administrator: Whether the user may do everything, in all applications.
        applications: The applications in which the user's rights differ afterwards.
        keeps: Other ways by which the user's rights stay.
        tokens: The ids of the working tokens of a user who loses rights.
        restore_command: A command line that lets the user in without the provider.
        ended_tokens: The ids of the administrator tokens that end with the change. Its administrative event has them too.

        # AccessChanges.users.applications
        application: The slug of the application in which rights differ.
        gains: The permissions that the user gets.
        loses: The permissions that the user no longer has. A smaller scope is a loss.
        permissions: All that the user may do in this application afterwards.
        reaching_all: The user's permissions afterwards whose scope is all applications.

        # AccessChanges.users.keeps
        way: What gives the rights: being a `cluster_administrator`, an `assigned` role, a provider's `group`, or an account type (`record`).
        role: The role by which the user keeps rights.

        # Application ApplicationView
        id: The application's number in the cluster.

        # Application ApplicationView create_application read_application update_application delete_application
        slug: The application's short name in requests and events, such as `planox2`.

        # Application ApplicationView create_application update_application Role create_role update_role
        name: The name that people see; at first the slug.

        # ApplicationView
        permissions: With `application_view=full`: what the caller may do in this application.

        # Application create_application update_application
        time_zone: The zone of times without an offset, such as `Europe/Vienna`.
        date_order: How dates such as 02/11/2026 are read: `mdy`, `dmy` or `ymd`. Until one is chosen, each post is judged by itself.

        # create_application
        roles: Creates only these of the standard roles, without the permissions that the caller may not grant. An account type gives its role only if that is named here.

        # Application Role
        gains: After a creation or change: the roles by which users gain access.

        # Application
        inherits: After a creation: what a deleted application with this slug left to the new one.

        # .gains
        role: The slug of the role that gives the access.
        users: How many people gain access by the role.
        permissions: What the role allows.
        reach: The role's scope: the events of its `own` application, or of `all`.

        # Role create_role update_role delete_role
        slug: The role's short name within its application.

        # Role create_role update_role
        permissions: What the role allows, such as `audit_events_fmp/create`; a star is a wildcard.
        reach: The role's scope: the events of its `own` application, or of `all`. A new role gets `own` by default.

        # Role
        application: The slug of the application that the role belongs to.
        assigned_only: The account type of the same name does not give this role.
        access: The level of access that the role stands for.

        # ListedRole
        role: `APPLICATION/ROLE`, in views other than `full`.

        # ListedService deploy_service withdraw_service
        service: The name of a group of routes, as `services/index` lists it.

        # ListedRoute deploy_route withdraw_route
        route: A permission's name, such as `audit_events_fmp/create`. It stands for all routes that need it.

        # ListedService ListedRoute
        deployed: False while the service or route is withdrawn, and its requests get 404.

        # GetSelfResponse
        kind: Whether the caller is a program's `token` or a user's `session`.
        id: The 16 public hexadecimal digits of the caller's token or session.
        application: The slug of the application that the request acts for.
        email: The address of the session's user.
        name: The user's full name, or the token's label.
        expires_at: When the session ends; null for a token, or if never.
        permissions: Everything that the caller may do, without wildcards.
        may_export_complete: Whether the caller may export with `complete`.
        time_zone: The zone in which the caller's times without an offset are read.
        date_order: How the caller's dates such as 02/11/2026 are read, if an order was chosen.
        linked: Whether the user is tied to an account at the sign-in provider.
        remember_me: Whether the user's sessions may last without a time limit.
        applications: The slugs of the applications in which the user has a role. A cluster administrator gets no list.

        # GetPermissionsResponse
        kind: Whether the response is about a `token`, a `user` or a `role`.
        who: The id of the token or user that the response is about, or the role as `APPLICATION/ROLE`.
        email: The user's address, if the response is about a user.
        administers_cluster: Whether the token, user or role may do everything, in all applications.
        may_register: A user without an account type, who can become a client without an administrator.
        applications: For a user who is no cluster administrator, if neither the request nor the caller's credential names an application: each one in which the user has a role.

        # GetPermissionsResponse GetPermissionsResponse.applications
        application: The slug of the application for which `operations` holds.
        operations: Each thing that can be asked for, and whether it is allowed.

        # .operations
        operation: The operation's name, usually the permission as `RESOURCE/ACTION`.
        routes: The paths that the operation covers.
        may: Whether a request for the operation would be allowed.
        reach: The scope: the user's own sessions and events (`self`), the `own` application, or `all`.
        why: The refusal that a request would get.

        # GetSsoLoginResponse GetSsoResponse PutSsoResponse
        configured: Whether a provider is set up.

        # GetSsoLoginResponse GetSsoResponse PutSsoResponse put_sso
        label: The provider's name on the login page.
        passwords: False turns logins with a password off, except for cluster administrators.

        # GetSsoResponse PutSsoResponse put_sso
        issuer: The URL of the OpenID Connect provider.
        client_id: The name under which Daybook is registered at the provider.
        redirect_uri: Where people return from the provider. The first setup requires it; before that, a read proposes the gateway's `--console-url`.
        scopes: What Daybook asks the provider for; at first `openid`, `email` and `profile`.
        claim: The claim whose values are mapped to roles; at first `groups`. It can be a path such as `realm_access.roles`.
        mapping: Up to 500 objects with `value`, `application` and `role`. A role that does not exist may name a level of access, and is stored as that level's role.
        record: The account type of new users: `client`, `liaison`, or at first `employee`.
        session_hours: How long a sign-in lasts, up to 168; at first 12.
        auth_method: How the client secret is sent: `auto`, `client_secret_basic` or `client_secret_post`.
        accept_unverified_addresses: Lets in people for whom the provider says that `email_verified` is false.

        # put_sso
        client_secret: Daybook's secret at the provider. It is stored encrypted, and a new issuer needs it.
        carry_links: True begins to carry users' links over to their accounts at a new provider. False or another issuer ends that.

        # .mapping
        value: A text in the claim, such as a group's name.
        application: The slug of the application in which the claim's value gives a role.
        role: The slug of the role that the claim's value gives.

        # GetSsoResponse PutSsoResponse
        has_key: Whether this gateway has the key that encrypts stored secrets.
        secret_readable: Whether this gateway can decrypt the client secret.
        password_users: The users who have a password, except cluster administrators. Up to 1,000 are named.
        kept_rights: The users with rights that the provider does not control. Up to 100 are named.
        problem: With `check`: why the provider cannot be used.
        links: The users whose links wait for an account at a new provider.

        # .links
        until: When links stop being carried over.
        carried: The users whose next sign-in may move their link. Up to 1,000 are named.
        not_carried: The users whose next sign-in will not move their link. Up to 1,000 are named.

        # PostSsoTestResponse
        claims: Everything that the provider said about the person.
        values: The texts in the mapped claim.
        roles: The roles that the mapped claim gives, each as `APPLICATION/ROLE`.
        outcome: What a real sign-in would lead to.
        user: With `existing_user` or `needs_password`: the existing user's address.
        problem: With `refused`: the cause, for people.
        kept_rights: Names the existing user, if that user has rights that the provider does not control.
        """
}
