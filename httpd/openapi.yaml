# The HTTP API of FastQueue. Nodes serve this document at /openapi.json and show it at /docs.
#
# Tests compare it with the code: every response, field, limit and error code. The list in the description of an error
# response says which codes the response can have.
openapi: 3.0.3
info:
  title: FastQueue
  version: v1
  license: {name: Apache-2.0}
  description: |
    FastQueue is a replicated job queue. Every node of a cluster, except a standby, accepts every request. A node that
    is about to stop sends `Connection: close`. Send the next request to another node.

    **Try it here:** send `POST /v1/auth/login` with your username and password, copy the `access_token` from the
    response, click **Authorize** and paste the token under `bearer`. Then create a queue, send a message and receive
    it.

    **Writes:** a 2xx response means that a majority of the nodes has written the change to disk.

    **Reads:** a read includes every write that succeeded before it, and needs a leader. With `consistency=stale`, the node
    returns what it knows, which on a healthy node is usually less than half a second old.

    **Errors:** every error response has a `code` for programs and a `detail` that explains it. If a write fails,
    `outcome` says whether it had an effect:
    - `not_applied`: the request had no effect. You can send it again.
    - `unknown`: the request may have had an effect. Check before you send it again.

    **Retries:** retry after status 429, 503 and 507, and when the connection breaks. Wait for the seconds in `Retry-After`,
    with random jitter of up to 50 % either way. After `overloaded`, do not try all other nodes at once. A broken
    connection means that the outcome is unknown.

    | Request | After an unknown outcome |
    |---|---|
    | Send, signal or stop with an `Idempotency-Key`, or return by ID with a `Return-Idempotency-Key` | Send it again with the same key, and as the same caller. |
    | Send or signal without a key | Send it again if two copies are better than none. |
    | Receive | Receive again. Messages from the lost response return when their visibility timeout expires. |
    | Delete messages | Send it again. `message_not_found` means that the message is deleted, or has moved to another queue. `receipt_superseded` means that another consumer has it, and `compensations_held` that the job is not done because it has not committed. |
    | Return messages | Send it again. By its receipt handle, a message returns only once. By its ID, it also returns from a new lease. |
    | Extend a lease, save a step, seal a set, update a queue, set rights, reset a password | Send it again. |
    | Create a queue, a set or a user | Send it again. `queue_exists`, `set_exists` or `user_exists` means that the first request succeeded. |
    | Delete something | Send it again. Status 404 means that the first request succeeded. |
    | Purge a queue | Send it again. This also deletes messages that arrived in the meantime. |
    | Create an API key or a join token | List them, delete the one that you do not know, and create another. |
    | Refresh tokens | Send it again within 10 seconds. After that, log in. |
    | Change your password | Log in with the new password. If that fails, send it again. |
    | Transfer the leadership | Look at `GET /v1/cluster`. |

    Each API key is a caller of its own, so a send that you retry with a new API key is stored again. All tokens of one user,
    or of one subject of a trusted issuer, are the same caller. A receipt handle has its effect once, whoever sends it.
    To avoid unknown outcomes, delete an old API key only a few minutes after you have replaced it.

    Every response has the header `X-Request-Id`. It identifies the request in the logs of the nodes. You can
    set your own with 1 to 128 letters, digits, `-`, `_` and `.`.

    **Requests:** bodies are JSON objects in UTF-8. A field that is `null` counts as absent. Another letter case or
    separator, such as `delay_seconds` for `DelaySeconds`, means the same field. Only `ReadyAt`, `KeepSeconds`, `Set`,
    `IfExists`, `Continues`, `OverflowOwnQueue`, `Result`, `Ended`, `IfVersion`, `Overflow`, `UnreadSignals`, `History`, `sqs` and `key` of an
    API key, and `Force`, `KeepSignals` and `Output` of a delete must match exactly.

    Most requests reject unknown fields. `SendMessage`, `ReceiveMessage`, `DeleteMessage` and a few others ignore them, and
    list them in the response header `Ignored-Fields`. If a request that ignores unknown fields spells a field in
    two ways, only its exact names count. A whole number can be `600` or `600.0`, but not `"600"`. A
    byte-order mark is ignored, and so are line ends around a password. Responses have times in UTC. Every
    path that accepts `GET` also accepts `HEAD`.
tags:
  - name: Users
    description: Log in and manage users. Admins also manage the cluster and other users.
  - name: API keys
    description: Credentials for programs. Each API key has its own rights, never `admin`, and belongs to nobody.
  - name: Trusted issuers
    description: Accept the tokens of Kubernetes service accounts and of OpenID Connect providers.
  - name: Queues
    description: Create queues and change their settings.
  - name: Quotas
    description: Limit what the queues of a team can store.
  - name: Messages
    description: Send, receive and delete messages. The field `Action` selects the operation.
  - name: Tasks
    description: Watch and control requests that return or delete many messages.
  - name: Schedules
    description: Send messages at planned times.
  - name: Sets
    description: Count jobs, and send a message when all of them have ended.
  - name: Cluster
    description: Show and manage the nodes of the cluster.
  - name: Node
    description: Health, metrics and documentation of the node that responds.

security: [{bearer: []}, {apiKey: []}]

paths:
  /v1/auth/login:
    post:
      operationId: login
      tags: [Users]
      summary: Log in
      description: |
        Returns two tokens, which every node accepts. The access token is valid for 15 minutes. The refresh token is
        valid for 7 days.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Credentials'}
            example: {username: ada, password: correct horse}
      responses:
        '200': {$ref: '#/components/responses/Tokens'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/InvalidCredentials'}
        '429': {$ref: '#/components/responses/TooManyAttempts'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/refresh:
    post:
      operationId: refreshToken
      tags: [Users]
      summary: Get new tokens
      description: |
        A refresh token works only once, so keep the new one. If the response is lost, send the same request again
        within 10 seconds to get the same tokens. After that, FastQueue treats a second use as theft and ends the login.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RefreshToken'}
            example: {refresh_token: eyJhbGciOiJIUzI1NiIs...}
      responses:
        '200': {$ref: '#/components/responses/Tokens'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/InvalidRefreshToken'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/logout:
    post:
      operationId: logout
      tags: [Users]
      summary: Log out
      description: Revokes all tokens of this login on every node. Other logins of the user stay valid.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Logout'}
            example: {refresh_token: eyJhbGciOiJIUzI1NiIs...}
      responses:
        '200':
          description: The tokens are revoked.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
              example: {message: Logged out successfully}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/InvalidRefreshToken'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/register:
    post:
      operationId: registerUser
      tags: [Users]
      summary: Register a user
      description: |
        Only admins can register users, unless registration is open. The default is open for clients on the machine of a
        node that no other machine can reach. New users then have the right `manage @registered`, which covers only the
        queues that such users create. Otherwise they have no rights.
        Only admins can send `can`.
      security: [{}, {bearer: []}, {apiKey: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewUser'}
            example: {username: ada, password: correct horse}
      responses:
        '200':
          description: The user can log in.
          headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Username'}
              example: {username: ada}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403':
          description: |
            - `registration_closed`: Only admins can register users on this node.
            - `forbidden`: Only admins can send `can`.
            - `foreign_page`: A web page of another origin sent this request.
            - `https_required`: Other machines must use HTTPS.
            - `certificate_required`: Other machines need a client certificate.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '409':
          description: |
            - `user_exists`: The username is taken.
            - `limit_reached`: The cluster has 10,000 users.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '429': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/change-password:
    post:
      operationId: changePassword
      tags: [Users]
      summary: Change your password
      description: Revokes all older tokens of the user on every node.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PasswordChange'}
            example: {username: ada, old_password: correct horse, new_password: better horse}
      responses:
        '200':
          description: The new password is valid.
          headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Username'}
              example: {username: ada}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/InvalidCredentials'}
        '429': {$ref: '#/components/responses/TooManyAttempts'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/delete:
    post:
      operationId: deleteUser
      tags: [Users]
      summary: Delete your user
      description: Revokes all tokens of the user. Queues, messages and API keys without an `owner` stay.
      security: []
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Credentials'}
            example: {username: ada, password: correct horse}
      responses:
        '200':
          description: The user is deleted.
          headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Confirmation'}
              example: {message: User deleted successfully}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/InvalidCredentials'}
        '409': {$ref: '#/components/responses/LastAdmin'}
        '429': {$ref: '#/components/responses/TooManyAttempts'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/users:
    get:
      operationId: listUsers
      tags: [Users]
      summary: List users (admins only)
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The users, sorted by name.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Users'}
              example: {users: [{username: ada, can: ['manage orders-*'], created: '2026-11-22T22:10:17Z'}]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/users/{name}:
    patch:
      operationId: setRights
      tags: [Users]
      summary: Replace the rights of a user (admins only)
      description: The new list applies to the next request, also with existing tokens.
      parameters: [{$ref: '#/components/parameters/UserInPath'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UserChange'}
            example: {can: ['look *', 'manage orders-*']}
      responses:
        '200':
          description: The user has the new rights.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserRights'}
              example: {username: ada, can: ['look *', 'manage orders-*']}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/UserNotFound'}
        '409':
          description: |
            - `last_admin`: This is the last admin. Give the right `admin` to another user first.
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

    delete:
      operationId: removeUser
      tags: [Users]
      summary: Delete a user (admins only)
      description: Revokes all tokens of the user. Queues, messages and API keys stay, except keys that the user owns.
      parameters: [{$ref: '#/components/parameters/UserInPath'}]
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/UserNotFound'}
        '409': {$ref: '#/components/responses/LastAdmin'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/me:
    get:
      operationId: showCaller
      tags: [Users]
      summary: Show who you are and what you can do
      responses:
        '200':
          description: The user or the API key that sent the request.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Caller'}
              example: {username: ada, can: ['look *'], admins: [jonas, mara]}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/reset-password:
    post:
      operationId: resetPassword
      tags: [Users]
      summary: Reset the password of a user (admins only)
      description: |
        Sets a new password for a user who lost the old one. Revokes all older tokens of the user.

        Admins who lost their own password can run `fastqueue auth reset-password` on the machine of a node.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PasswordReset'}
            example: {username: ada, new_password: better horse}
      responses:
        '200':
          description: The new password is valid.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Username'}
              example: {username: ada}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/UserNotFound'}
        '429': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/issuers:
    get:
      operationId: listIssuers
      tags: [Trusted issuers]
      summary: List the trusted issuers (admins only)
      responses:
        '200':
          description: All issuers, sorted by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Issuers'}
              example:
                issuers:
                  - &issuer
                    name: company
                    url: https://login.example.com
                    audience: fastqueue
                    rules: [{claims: {groups: operations}, can: ['manage *']}]
                    name_claim: email
                    kubernetes: false
                    login: true
                    scopes: [email, groups]
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/issuers/{name}:
    put:
      operationId: putIssuer
      tags: [Trusted issuers]
      summary: Create or replace a trusted issuer (admins only)
      description: |
        Clients then send a token of the issuer as `Authorization: Bearer`. Changed rights apply at once. If you change `url`,
        `audience` or the claims of a rule, their streams and console logins end. A cluster can have 16
        issuers.

        Tokens need `exp`, and a signature with RSA, ECDSA or EdDSA. Nodes find the signing keys at `url` with OpenID Connect
        discovery. If the issuer is down, the keys in the memory of a node still work.

        A node fetches the signing keys again when no key fits a token or its copy is
        older than five minutes, but at most every five seconds. Until then, a token whose key may be newer
        gets `issuer_unavailable`. The issuer has 10 seconds for each response. A request waits 3 seconds for
        the keys and then gets that error, while the fetch continues. Nodes follow five redirects, but only
        with the same scheme, host and port.
      parameters: [{$ref: '#/components/parameters/IssuerInPath'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewIssuer'}
            example: {url: 'https://login.example.com', audience: fastqueue, rules: [{claims: {groups: operations}, can: ['manage *']}]}
      responses:
        '200':
          description: The issuer.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Issuer'}
              example: *issuer
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: |
            - `limit_reached`: The cluster has too many issuers.
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteIssuer
      tags: [Trusted issuers]
      summary: Delete a trusted issuer (admins only)
      description: Its tokens stop working at once.
      parameters: [{$ref: '#/components/parameters/IssuerInPath'}]
      responses:
        '204': {description: The issuer is deleted.}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404':
          description: |
            - `issuer_not_found`: There is no trusted issuer with this name.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/api-keys:
    post:
      operationId: createAPIKey
      tags: [API keys]
      summary: Create an API key (admins only)
      description: |
        API keys are for programs. They stay valid when the user who created them is deleted. Only this response contains
        the key itself, so save it. A cluster can have 10,000 API keys.
      security: [{bearer: []}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewAPIKey'}
            example: {name: worker 1, can: ['receive orders-*'], expires_in_days: 90, sqs: true}
      responses:
        '201':
          description: The new API key.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedAPIKey'}
              example:
                key: fqk_Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmE
                id: '12'
                name: worker 1
                can: ['receive orders-*']
                hint: fqk_Zm9v
                created: '2026-11-22T22:10:17Z'
                created_by: mara
                expires: '2027-02-20T22:10:17Z'
                last_used: null
                expired: false
                sqs: true
                access_key_id: FQ00000012K7M2XQ4WTB
                secret_access_key: wiz58_nfcCsCGjXn2ihlthU7s5kLfTDEfCKrGN9e9I4
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/LimitReached'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listAPIKeys
      tags: [API keys]
      summary: List API keys (admins only)
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
        - name: created_by
          in: query
          description: List only the API keys that this user has created.
          schema: {type: string, maxLength: 128}
      responses:
        '200':
          description: The API keys, sorted by ID. The keys themselves are not included.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/APIKeys'}
              example:
                api_keys:
                  - id: '12'
                    name: worker 1
                    can: ['receive orders-*']
                    hint: fqk_Zm9v
                    created: '2026-11-22T22:10:17Z'
                    created_by: mara
                    expires: '2027-02-20T22:10:17Z'
                    last_used: '2026-11-23T08:00:00Z'
                    expired: false
                    sqs: true
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/UserNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/auth/api-keys/{id}:
    patch:
      operationId: updateAPIKey
      tags: [API keys]
      summary: Change an API key (admins only)
      description: Changes only the given fields. New rights apply to the next request with the key.
      parameters: [{$ref: '#/components/parameters/APIKeyInPath'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/APIKeyChange'}
            example: {can: ['receive orders-*', 'send emails'], expires_in_days: 90}
      responses:
        '200':
          description: The API key.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/APIKey'}
              example:
                id: '12'
                name: worker 1
                can: ['receive orders-*', 'send emails']
                hint: fqk_Zm9v
                created: '2026-11-22T22:10:17Z'
                created_by: mara
                expires: '2027-02-20T22:10:17Z'
                last_used: null
                expired: false
                sqs: true
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/APIKeyNotFound'}
        '409':
          description: |
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteAPIKey
      tags: [API keys]
      summary: Delete an API key (admins only)
      description: All nodes reject the key at once.
      parameters: [{$ref: '#/components/parameters/APIKeyInPath'}]
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/APIKeyNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues:
    post:
      operationId: createQueue
      tags: [Queues]
      summary: Create a queue
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewQueue'}
            example: {name: jobs, max_length: 1000, visibility_timeout: 30, max_attempts: 5}
      responses:
        '201':
          description: The new queue.
          headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
              example: {name: jobs, message_count: 0, max_length: 1000, visibility_timeout: 30}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `queue_exists`: There is already a queue with this name.
            - `limit_reached`: The cluster has 100,000 queues, or there would be too many topics, subscribers or members of a limiter.
              Or the quota of the queue is at its `max_objects`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listQueues
      tags: [Queues]
      summary: List queues
      parameters:
        - name: prefix
          in: query
          description: List only the queues whose names begin with this text.
          schema: {type: string, pattern: '^([A-Za-z0-9_-][A-Za-z0-9._-]{0,79})?$'}
        - name: tag
          in: query
          description: List only the queues with this tag, such as `team=payments`. With only a name, any value matches.
          schema: {type: string, minLength: 1}
        - name: dead_letter_queue
          in: query
          description: List only the queues whose dead messages move to this queue.
          schema: {type: string, pattern: '^[A-Za-z0-9_-][A-Za-z0-9._-]{0,79}$'}
        - name: temporary
          in: query
          description: With `true`, the list also has the queues with `delete_when_idle`.
          schema: {type: string, enum: ['true', 'false'], default: 'false'}
        - name: details
          in: query
          description: With `true`, each queue has the fields that `GET /v1/queues/{name}` returns.
          schema: {type: string, enum: ['true', 'false'], default: 'false'}
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The queues, sorted by name.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queues'}
              example: {queues: [{name: jobs, message_count: 0, max_length: 1000, visibility_timeout: 30}]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}:
    parameters:
      - $ref: '#/components/parameters/QueueName'
    get:
      operationId: getQueue
      tags: [Queues]
      summary: Show a queue
      parameters:
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The settings of the queue and the number of its messages.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/QueueDetails'}
              example:
                name: jobs
                message_count: 3
                # openapi_example: begin. Generated from scripts/settings. DO NOT EDIT.
                max_length: 1000
                visibility_timeout: 30
                max_attempts: 5
                retry_delay: 1
                max_retry_delay: 300
                dead_letter_queue: ""
                delay: 0
                retention: 0
                wait_time: 0
                max_message_bytes: 1048576
                paused: false
                max_leased: 1000000
                max_leased_per_group: 0
                max_per_second: 0
                max_per_period: 0
                max_per_period_per_group: 0
                rate_period: 60
                fifo: false
                deduplication_window: 300
                deduplicate_content: false
                deduplicate_per_group: false
                keep_finished: 0
                max_finished: 1000000
                fresh_attempts: false
                topic: false
                topics: []
                delete_when_idle: 0
                tags: {"team": "payments"}
                sqs_attributes: {}
                on_dead: ""
                limiter: false
                limited_by: ""
                interruptible: false
                max_schedules: 0
                labels: []
                # openapi_example: end
                ready: 1
                leased: 1
                delayed: 1
                dead: 0
                finished: 0
                waiting: 0
                oldest_message_age: 7
                bytes: 480
                finished_bytes: 0
                stalled: false
                held_back: 0
                demand: 2
                schedules: 0
                created: '2026-11-22T22:10:17Z'
                modified: '2026-11-22T22:10:17Z'
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}
    patch:
      operationId: updateQueue
      tags: [Queues]
      summary: Change the settings of a queue
      description: |
        Changes only the settings in the request. A new `visibility_timeout` applies to later receives, and the settings
        for retries apply to later failures. If `max_length` is less than the current number of messages, the queue
        keeps its messages but rejects new ones until it is short enough.

        If a shorter `retention` would delete waiting messages, immediately or before their delay ends, the update fails with their
        number. To confirm 12 messages, repeat it with `"delete_up_to": 12`, or with a higher number if more are about to expire.
        The check reads about 200,000 messages. Beyond that, it asks for the confirmation in any case.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QueueChange'}
            example: {visibility_timeout: 60}
      responses:
        '200':
          description: The queue with its new settings.
          headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
              example: {name: jobs, message_count: 0, max_length: 1000, visibility_timeout: 60}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `limit_reached`: There would be too many tags, topics, subscribers or members of a limiter.
            - `confirmation_needed`: The new settings would delete more waiting messages than `delete_up_to` allows.
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteQueue
      tags: [Queues]
      summary: Delete a queue and its messages
      parameters:
        - name: force
          in: query
          description: With `false`, a queue that holds compensations or `once` keys stays.
          schema: {type: string, enum: ['true', 'false'], default: 'true'}
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `queue_in_use`: The queue is a topic with permanent subscribers or a limiter with members, and stays.
            - `confirmation_needed`: The queue holds compensations or `once` keys, and `force` is false.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/if-empty:
    delete:
      operationId: deleteQueueIfEmpty
      tags: [Queues]
      summary: Delete a queue if it has no messages
      description: |
        The check and the deletion are one step, so no message is lost that arrives at the same time. Messages in all
        states count, but finished jobs do not.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/Force'
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `queue_not_empty`: The queue has messages, and stays.
            - `queue_in_use`: The queue has customer schedules, or is a topic with permanent subscribers or a limiter with members, and stays.
            - `confirmation_needed`: The queue holds compensations or `once` keys, and `force` is false.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Error'}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/if-unused:
    delete:
      operationId: deleteQueueIfUnused
      tags: [Queues]
      summary: Delete a queue if it has no messages and nothing needs it
      description: Works like `if-empty`, but also keeps a queue that has the field `needed_by`.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/Force'
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `queue_not_empty`: The queue has messages, and stays.
            - `queue_in_use`: Another queue, a schedule, a set or a task sends to the queue, or it has permanent subscribers or members. It stays.
            - `confirmation_needed`: The queue holds compensations or `once` keys, and `force` is false.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/purge:
    post:
      operationId: purgeQueue
      tags: [Queues]
      summary: Delete all messages of a queue
      description: Deletes the messages in all states, and the finished jobs. The queue keeps its settings.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/Force'
      responses:
        '200':
          description: The empty queue.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
              example: {name: jobs, message_count: 0, max_length: 1000, visibility_timeout: 30}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `confirmation_needed`: The queue holds compensations or `once` keys, and `force` is false.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/groups:
    get:
      operationId: listGroups
      tags: [Queues]
      summary: List the groups of a queue
      description: |
        Lists each `MessageGroupId` that has ready or leased messages, so a paused group can be missing. The
        groups are in no particular order.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The groups of the queue.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Groups'}
              example: {groups: [{name: shop-17, ready: 3, leased: 1, oldest_message_age: 12}]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/workers:
    get:
      operationId: listWorkers
      tags: [Queues]
      summary: List the connected workers of a queue
      description: |
        Lists the subscriptions to the queue on the streams of all nodes, and the workers that drain, in no particular order. Consumers that receive with
        requests are not connected. The list waits at most two seconds for a node. With `consistency=stale`,
        the list needs no leader.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The workers of the queue.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Workers'}
              example:
                workers: [{id: 5f0e4c1b9d533f6a, name: billing-1/4711, node: n2, slots: 4, running: 1, since: '2026-11-22T22:10:07Z'}]
                missing_nodes: [{name: n3, reason: down}]
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/workers:
    get:
      operationId: listProcesses
      tags: [Queues]
      summary: List the worker processes
      description: |
        Lists each connected worker process once, in no particular order. A process is all subscriptions with the same caller
        and `Worker`, or with the same session if they have no name. Only queues that you may look at count.
        Replicas need different host names, or they count as one process.
        With `consistency=stale`, the list needs no leader.
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The worker processes.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WorkerProcesses'}
              example:
                workers:
                  - id: 5f0e4c1b9d533f6a
                    name: billing-1/4711
                    nodes: [n2]
                    slots: 4
                    running: 3
                    since: '2026-11-22T22:10:07Z'
                    queues: [{name: invoices, slots: 4, running: 1}, {name: orders, slots: 4, running: 2}]
                missing_nodes: []
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/jobs:
    get:
      operationId: findJobs
      tags: [Messages]
      summary: Find or count jobs in all queues
      description: |
        Searches the open and finished jobs of the queues on which you have the `receive` permission, from oldest to newest.
        Repeat the request with `after` until the response has no `next`. A job that matches for the whole time comes exactly once, even
        if it changes its state or its queue between two pages. The setting `labels` lets a search use an index instead of a scan.

        With `key` or `id`, it instead looks for that job in each queue in which you could peek it, in the order of the queues' names,
        and takes only `group` and `after`. A key finds at most one job in each queue, as `PeekMessage` with `Ended` does.
      parameters:
        - name: filter
          in: query
          description: 'A `MessageFilter` as JSON, such as `{"Attributes":{"order":"4711"}}`. The state `open` leaves out finished jobs.'
          schema: {type: string}
        - {name: group, in: query, description: 'The group of the jobs. With `key`, the group of the key in queues with `deduplicate_per_group`.', schema: {type: string}}
        - {name: prefix, in: query, description: Searches only the queues whose names begin with this text., schema: {type: string}}
        - {name: queue, in: query, description: 'Searches only this queue, instead of `prefix`.', schema: {type: string}}
        - {name: limit, in: query, description: The most jobs in the response., schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: count, in: query, description: 'Counts the jobs instead of returning them. Add up the counts of all pages.', schema: {type: string, enum: ['true', 'false']}}
        - {name: key, in: query, description: The `MessageDeduplicationId` of one job., schema: {type: string}}
        - {name: id, in: query, description: The `MessageId` of one job., schema: {type: string}}
        - {name: after, in: query, description: The `next` of the previous response., schema: {type: string}}
      responses:
        '200':
          description: One page of jobs or of counts.
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/FoundJobs'}, {$ref: '#/components/schemas/CountedJobs'}]
              example:
                jobs:
                  - MessageId: 00000000-0000-0000-0000-000000000007
                    Queue: reminders
                    MessageDeduplicationId: order-4711
                    Body: hello
                    Attributes: {}
                    State: ready
                    Since: '2026-11-22T22:09:40Z'
                    Sent: '2026-11-22T22:09:40Z'
                    Attempts: 0
                    Priority: 0
                    Failures: []
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/erasures:
    post:
      operationId: erase
      tags: [Messages]
      summary: Erase the jobs and customer schedules of a group
      description: |
        Deletes the group's customer schedules, and then its open and finished jobs, in all queues on which you have the `manage` permission.
        Repeat the request with `after` until the response has no `next`, and add up the responses. **The erasure is complete only if no
        response has anything in `kept`.** It is safe to repeat, but the counts of a lost response are lost.
        It cannot report queues that you may not look at. The audit trail gets the IDs of jobs, and not the group.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Erasure'}
            example: {group: c17, prefix: shop.}
      responses:
        '200':
          description: What this request has deleted and kept.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Erased'}
              example: {jobs: 3, schedules: 1, kept: []}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/stream:
    get:
      operationId: openStream
      tags: [Messages]
      summary: Open the stream
      description: |
        Upgrades to a WebSocket with the subprotocol `fastqueue.v1`, on which a program sends messages and gets jobs.
        `sdk/stream.md` in the repository describes its frames. Each operation needs the right that its request needs.
      parameters:
        - name: session
          in: query
          required: true
          description: Random, and the same for all connections of one client. It makes repeated writes safe.
          schema: {type: string, pattern: '^[A-Za-z0-9_-]{16,64}$'}
        - name: FastQueue-Features
          in: header
          description: |
            With `tries`, a worker says that it counts the tries of steps. Its deliveries then have `Tries`.
            With `tries, rollbacks`, it can also use `OnRollback` and `Commit`, and gets the jobs that have used them.
            With `tries, level`, its deliveries also have `Level`.
            With `raw-bodies`, both sides can send binary frames, in which bodies are not escaped.
          schema: {type: string}
      responses:
        '101':
          description: The stream is open.
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '409':
          description: |
            - `out_of_order`: Only of a send on the stream. A later one to the same FIFO group is already stored.
            - `session_expired`: Only of a write on the stream. Its first attempt was more than ten minutes ago.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '426':
          description: |
            - `websocket_required`: The request does not ask for a WebSocket, or a proxy has removed the header `Upgrade`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '503':
          description: |
            - `move`: The node is stopping. Use another one.
            - `overloaded`: The node has too many streams.
            - `no_leader`: The node cannot check the credential at the moment.
            - `timeout`: The cluster did not respond in time.
          headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/history:
    get:
      operationId: showHistory
      tags: [Queues]
      summary: Show the last 24 hours
      description: >-
        Returns one sample for each minute, from oldest to newest. The last minute is incomplete. Each node keeps its own samples,
        also across a restart. They take at most 32 MiB of memory, so they reach back less far if more than 80 queues are
        always busy. Wait and run times are accurate to about 12 %. The samples lack the events of up to two minutes before a crash,
        and of the time that a node has caught up from a snapshot. A new or restored node starts without samples.
      parameters:
        - name: queue
          in: query
          description: Only this queue. The default is the sum of all queues that you may look at, with the times of the slowest one.
          schema: {type: string}
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The samples.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
              example:
                samples:
                  - {time: '2026-12-17T03:24:00Z', delayed: 44, ready: 3, leased: 8, dead: 214, sent: 372, deleted: 366, failed: 31, died: 4,
                    wait_p50_ms: 22, wait_p99_ms: 208, run_p50_ms: 208, run_p99_ms: 9216}
                releases: [{name: v1.2.3, time: '2026-12-17T03:24:41Z'}]
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/deployments:
    post:
      operationId: deploy
      tags: [Queues]
      summary: Make queues and schedules match their declarations
      description: |
        The libraries send what a program declares. The node checks all declarations, and then makes the changes as separate
        commands, each with the rights of the caller. After an error or a lost response, repeat the request to finish them.
        Of two requests at once, the one that ends last leaves all its declarations. If another request changes a queue or a schedule
        between the node's read and its update, the node plans again.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Declarations'}
            example: {mode: sync, app: shop/python, queues: [{name: shop.mail, app: shop/python, max_per_second: 5}]}
      responses:
        '200':
          description: What has changed, and what still differs.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Deployment'}
              example: {changes: [create queue shop.mail], notes: [], ready: [shop.mail], undeclared: []}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `queue_exists`: A queue is of another kind, belongs to a self-registered user, or lacks a subscription in the mode `create`.
            - `schedule_exists`: A schedule of another queue has this name.
            - `confirmation_needed`: A setting would delete waiting jobs. Or a `sync` would add one job type, and abandon another that has open jobs.
              The same holds for a topic to which other programs subscribe.
            - `limit_reached`: The cluster or a quota has no room for another queue, subscription or schedule.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}

  /v1/quotas:
    get:
      operationId: listQuotas
      tags: [Quotas]
      summary: List the quotas with their usage
      description: The list has the quotas of the names that you may look at.
      parameters: [{$ref: '#/components/parameters/Consistency'}]
      responses:
        '200':
          description: The quotas, sorted by prefix.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Quotas'}
              example:
                counting: false
                quotas:
                  - &quota
                    prefix: ads.
                    max_bytes: 5000000000
                    max_objects: 1000
                    full: false
                    bytes: 900
                    open_bytes: 600
                    finished_bytes: 300
                    objects: 2
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/quotas/{prefix}:
    patch:
      operationId: putQuota
      tags: [Quotas]
      summary: Create or change a quota (admins only)
      description: |
        Missing fields stay as they are. A `max_bytes` below the usage deletes finished jobs at once, but never an unfinished one.
      parameters: [{$ref: '#/components/parameters/QuotaInPath'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QuotaChange'}
            example: {max_bytes: 5000000000, max_objects: 1000}
      responses:
        '200':
          description: The quota.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Quota'}
              example: *quota
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: |
            - `limit_reached`: The cluster has too many quotas.
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteQuota
      tags: [Quotas]
      summary: Delete a quota (admins only)
      description: Its queues stay, and count for the next shorter prefix that has a quota.
      parameters: [{$ref: '#/components/parameters/QuotaInPath'}]
      responses:
        '204': {description: The quota is deleted.}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404':
          description: |
            - `quota_not_found`: There is no quota with exactly this prefix.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/tasks:
    get:
      operationId: listTasks
      tags: [Tasks]
      summary: List tasks
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
        - name: queue
          in: query
          description: Only the tasks of this queue.
          schema: {type: string}
      responses:
        '200':
          description: The tasks, sorted by ID. Tasks that have ended are listed for 7 days.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tasks'}
              example:
                tasks:
                  - id: '41'
                    queue: jobs
                    action: return
                    status: running
                    per_second: 8
                    total: 128
                    done: 79
                    skipped: 0
                    filter: {State: dead, Error: smtp_timeout}
                    created: '2026-11-22T22:10:17Z'
                    created_by: ada
                    ended: null
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/tasks/{id}:
    parameters:
      - name: id
        in: path
        required: true
        description: The ID of the task.
        schema: {type: string, pattern: '^[0-9]+$'}
        example: '41'
    patch:
      operationId: updateTask
      tags: [Tasks]
      summary: Pause, resume or slow down a task
      description: Changes only the fields in the request.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TaskChange'}
            example: {paused: true}
      responses:
        '200':
          description: The changed task.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Task'}
              example:
                id: '41'
                queue: jobs
                action: return
                status: paused
                per_second: 8
                total: 128
                done: 79
                skipped: 0
                filter: {State: dead, Error: smtp_timeout}
                created: '2026-11-22T22:10:17Z'
                created_by: ada
                ended: null
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/TaskNotFound'}
        '409':
          description: |
            - `task_ended`: The task has ended. Start another one.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: cancelTask
      tags: [Tasks]
      summary: Cancel a task
      description: Messages that the task has not returned or deleted yet stay as they are.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/TaskNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/schedules:
    post:
      operationId: createSchedule
      tags: [Schedules]
      summary: Create a schedule
      description: |
        A schedule sends a message at planned times. You need the right `manage` on its queue. A cluster can have 10,000
        schedules.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewSchedule'}
            example:
              name: reports-nightly
              cron: 15 2 * * *
              time_zone: Europe/Berlin
              queue: reports
              message: {MessageBody: '{}'}
      responses:
        '201':
          description: The new schedule.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Schedule'}
              example: &schedule
                name: reports-nightly
                cron: 15 2 * * *
                time_zone: Europe/Berlin
                queue: reports
                message: {MessageBody: '{}'}
                paused: false
                next: '2026-11-24T01:15:00Z'
                last: '2026-11-23T01:15:00Z'
                error: ''
                created: '2026-11-22T22:10:17Z'
                created_by: ada
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `schedule_exists`: There is already a schedule with this name.
            - `limit_reached`: The cluster has 10,000 schedules.
              Or the quota of the queue is at its `max_objects`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listSchedules
      tags: [Schedules]
      summary: List schedules
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The schedules of the queues that you may look at, sorted by name.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Schedules'}
              example: {schedules: [*schedule]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/queues/{name}/schedules:
    parameters:
      - $ref: '#/components/parameters/QueueName'
    post:
      operationId: putCustomerSchedule
      tags: [Schedules]
      summary: Create or replace a customer schedule
      description: |
        A queue can have a schedule for each of your customers, up to its `max_schedules`. You need the right `send`. A replacement
        with the same `cron` and `time_zone` keeps the next time, so you can safely repeat the request. Any replacement keeps a time that is due.

        No planned time is sent twice. While the queue or its quota has no room for a producer, a schedule stays due. It then sends
        one message for all the times that it has missed. Any other error skips that time.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewCustomerSchedule'}
            example:
              id: ada@example.com
              cron: 0 9 * * *
              time_zone: Asia/Tokyo
              message: {MessageBody: '17', MessageGroupId: c17}
      responses:
        '200':
          description: The schedule.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CustomerSchedule'}
              example: &customerSchedule
                id: ada@example.com
                queue: digests
                cron: 0 9 * * *
                time_zone: Asia/Tokyo
                message: {MessageBody: '17', MessageGroupId: c17}
                next: '2026-11-24T00:00:00Z'
                last: '2026-11-23T00:00:00Z'
                error: ''
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `limit_reached`: The queue is at its `max_schedules`, or the schedules would take more than half of its quota.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '429':
          description: |
            - `queue_full`: The quota of the queue is full, and the schedule is new or larger than before.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listCustomerSchedules
      tags: [Schedules]
      summary: List the customer schedules of a queue
      description: You need the right `receive`. Repeat the request with `after` until a response has no `next`.
      parameters:
        - {name: id, in: query, schema: {type: string}, description: Only the schedule with this ID. The list is empty if there is none.}
        - name: group
          in: query
          schema: {type: string}
          description: Only schedules with this `MessageGroupId`. A request examines 10,000 schedules, so a page can be empty and have `next`.
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}, description: The most schedules on a page.}
        - {name: after, in: query, schema: {type: string}, description: The `next` of the previous page.}
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The schedules, sorted by ID.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CustomerSchedules'}
              example: {schedules: [*customerSchedule]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteCustomerSchedule
      tags: [Schedules]
      summary: Delete a customer schedule
      description: You need the right `send`. Jobs that the schedule has sent stay. You can safely repeat the request.
      parameters:
        - {name: id, in: query, required: true, schema: {type: string}, example: ada@example.com, description: The ID of the schedule.}
      responses:
        '200':
          description: The queue has no schedule with this ID now.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DeletedSchedule'}
              example: {existed: true}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/schedules/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: The name of the schedule.
        schema: {type: string}
        example: reports-nightly
    get:
      operationId: getSchedule
      tags: [Schedules]
      summary: Show a schedule
      parameters:
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The schedule.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Schedule'}
              example: *schedule
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/ScheduleNotFound'}
        default: {$ref: '#/components/responses/Error'}
    patch:
      operationId: updateSchedule
      tags: [Schedules]
      summary: Change, pause or resume a schedule
      description: |
        Changes only the fields in the request. New times apply from now on. A schedule that continues after a pause
        sends nothing for the times that it has missed.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ScheduleChange'}
            example: {cron: '*/10 6-18 * * mon-fri'}
      responses:
        '200':
          description: The changed schedule.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Schedule'}
              example: *schedule
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404':
          description: |
            - `schedule_not_found`: There is no schedule with this name.
            - `queue_not_found`: There is no queue with the new name.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '409':
          description: |
            - `schedule_changed`: Another request has changed the schedule at the same time. Retry the request.
            - `settings_changed`: The version differs from `if_version`. Read it again.
            - `upgrade_unfinished`: `if_version` works one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteSchedule
      tags: [Schedules]
      summary: Delete a schedule
      description: Messages that it has sent stay in their queue.
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/ScheduleNotFound'}
        default: {$ref: '#/components/responses/Error'}

  /v1/schedules/{name}/available:
    parameters:
      - name: name
        in: path
        required: true
        description: The name for a new schedule.
        schema: {type: string}
        example: reports-weekly
    get:
      operationId: checkScheduleName
      tags: [Schedules]
      summary: Check that no schedule has a name
      description: Schedules that you cannot see count, too. You need the right `manage` on at least one queue.
      responses:
        '204': {description: No schedule has this name.}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '409':
          description: |
            - `schedule_exists`: There is already a schedule with this name.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/schedules/{name}/run:
    parameters:
      - name: name
        in: path
        required: true
        description: The name of the schedule.
        schema: {type: string}
        example: reports-nightly
    post:
      operationId: runSchedule
      tags: [Schedules]
      summary: Send the message of a schedule now
      description: The planned times stay. This also works while the schedule is paused.
      responses:
        '200':
          description: The message was sent.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SentMessage'}
              example: {MessageId: 00000000-0000-0000-0000-000000000001, status: sent}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404':
          description: |
            - `schedule_not_found`: There is no schedule with this name.
            - `queue_not_found`: The queue of the schedule was deleted. Create it again, or change the schedule.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '429':
          description: |
            - `queue_full`: The queue has `max_length` messages, or twice that with `Overflow`. Delete messages or raise `max_length`.
              Or a quota is reached, which `detail` names.
          headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}

  /v1/sets:
    post:
      operationId: createSet
      tags: [Sets]
      summary: Create a set
      description: |
        A set counts the jobs that are sent with its name in `Set`. When it is sealed and no member is open, it sends its
        `message` to its `queue` exactly once. The right `send` on that queue allows all requests for the set. A set expires
        if it gets neither a member nor its seal for a day.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewSet'}
            example: {name: import-17, queue: imports.finish, message: {MessageBody: '17'}}
      responses:
        '201':
          description: The new set.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Set'}
              example: &set
                id: '23'
                name: import-17
                queue: imports.finish
                status: sealed
                sealed: true
                total: 500
                open: 88
                done: 409
                dead: 2
                cancelled: 1
                expired: 0
                has_message: true
                created: '2026-11-22T22:10:17Z'
                created_by: ada
                ended: null
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/QueueNotFound'}
        '409':
          description: |
            - `set_exists`: There is already a set with this name. It may have ended.
            - `limit_reached`: The cluster has 100,000 sets that have not ended, or a caller who is no admin has three quarters of that.
              Or the quota of the queue is at its `max_objects`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listSets
      tags: [Sets]
      summary: List sets
      description: Sets stay for 7 days after their end, unless new ones need their place.
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The sets to whose queues you may send, sorted by name.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Sets'}
              example: {sets: [*set]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/sets/{name}:
    parameters:
      - $ref: '#/components/parameters/SetName'
    get:
      operationId: getSet
      tags: [Sets]
      summary: Show a set, or wait for its end
      parameters:
        - $ref: '#/components/parameters/Consistency'
        - name: wait
          in: query
          description: Seconds to wait until the set has ended or expired. Not with `consistency=stale`.
          schema: {type: integer, minimum: 0, maximum: 20, default: 0}
      responses:
        '200':
          description: The set. After a wait, `ended` is `null` if the time was too short.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Set'}
              example: *set
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/SetNotFound'}
        '409':
          description: |
            - `limit_reached`: The cluster has 100,000 waits for jobs and sets.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}
    delete:
      operationId: deleteSet
      tags: [Sets]
      summary: Delete a set
      description: The set then never sends its message. Its members still run, unless you cancel them.
      parameters:
        - name: cancel
          in: query
          description: With `true`, a task in each queue cancels the open members. You need the right `manage` on these queues.
          schema: {type: string, enum: ['true', 'false'], default: 'false'}
      responses:
        '200':
          description: The set as it was.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Set'}
              example: *set
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/SetNotFound'}
        '409':
          description: |
            - `task_running`: A queue with open members has a task that has not ended. The set stays.
            - `limit_reached`: The cluster has too many tasks that have not ended. The set stays.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/sets/{name}/seal:
    parameters:
      - $ref: '#/components/parameters/SetName'
    post:
      operationId: sealSet
      tags: [Sets]
      summary: Seal a set
      description: From now on, only follow-up jobs and children of its members can join the set. A second seal changes nothing.
      responses:
        '200':
          description: The set. It has ended if no member was open.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Set'}
              example: *set
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404': {$ref: '#/components/responses/SetNotFound'}
        '409':
          description: |
            - `set_expired`: The set got neither a member nor its seal for a day.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/queue/{name}:
    post:
      operationId: act
      tags: [Messages]
      summary: Send, receive and delete messages
      description: |
        The field `Action` selects the operation. Each operation has its own fields and its own response. Select an
        example to see them.

        - `SendMessage` sends a message.
        - `ReceiveMessage` receives messages. A received message is *leased*: no other consumer gets it until its
          visibility timeout expires.
        - `DeleteMessage` deletes a received message. Delete a message when its work is done, otherwise another consumer
          gets it.
        - `ReturnMessage` returns a received message whose work is not done. With an `Error`, the attempt counts as
          failed: the message is delayed, or *dead* after `max_attempts`.
        - `ChangeMessageVisibility` extends the lease of a message.
        - `PeekMessage` shows messages without receiving them, also those that are leased, delayed, dead or finished. It can
          wait for the end of a job.
        - `SampleMessages` names the jobs that `check` replays before a deploy.
        - `SignalMessage` stores a signal in a job, and wakes the job if it waits for that name.
        - `StopMessage` rolls a job back, or cancels it in a way that its handler can catch.
        - `SendMessageBatch`, `DeleteMessageBatch`, `ReturnMessageBatch` and `ChangeMessageVisibilityBatch` do the same
          for up to 1,000 messages.

        Workers name a message by its `ReceiptHandle`. Operators name it by its `MessageId` and producers by its
        `MessageDeduplicationId`, which both work in every state.
        With a `Filter`, `ReturnMessage`, `StopMessage` and `DeleteMessage` start a task for all messages that match.
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: Idempotency-Key
          in: header
          description: |
            Makes it safe to repeat `SendMessage`, `SendMessageBatch`, `SignalMessage` and `StopMessage`. Use
            a new key for each request, for example a UUID.
            If you send the same request with the same key again, you get the first response, and FastQueue stores
            nothing. Keys are valid for 10 minutes if they are among the latest 10,000 keys of a user, and otherwise for at least
            2 minutes. The header also protects a delete with follow-up jobs. Other actions ignore it. A key
            is printable UTF-8, and is compared byte by byte.

            A key belongs to one caller and one queue. A request that failed as a whole is not remembered, so you can retry it
            with the same key. If a batch succeeds in part, send the rest with a new key.
          schema: {type: string, minLength: 1, maxLength: 128, pattern: '^[^\x00-\x1f\x7f]+$'}
        - name: FastQueue-Features
          in: header
          description: |
            With `tries`, a worker says that it counts the tries of steps. Its deliveries then have `Tries`.
            With `tries, rollbacks`, it can also use `OnRollback` and `Commit`, and gets the jobs that have used them.
            With `tries, level`, its deliveries also have `Level`.
          schema: {type: string}
        - name: Return-Idempotency-Key
          in: header
          description: Makes it safe to repeat a return by ID or deduplication key. Use a new key for each request.
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - $ref: '#/components/schemas/SendMessage'
                - $ref: '#/components/schemas/ReceiveMessage'
                - $ref: '#/components/schemas/DeleteMessage'
                - $ref: '#/components/schemas/ChangeMessageVisibility'
                - $ref: '#/components/schemas/SendMessageBatch'
                - $ref: '#/components/schemas/DeleteMessageBatch'
                - $ref: '#/components/schemas/ChangeMessageVisibilityBatch'
                - $ref: '#/components/schemas/ReturnMessage'
                - $ref: '#/components/schemas/ReturnMessageBatch'
                - $ref: '#/components/schemas/PeekMessage'
                - $ref: '#/components/schemas/SampleMessages'
                - $ref: '#/components/schemas/SignalMessage'
                - $ref: '#/components/schemas/StopMessage'
              discriminator:
                propertyName: Action
                mapping:
                  SendMessage: '#/components/schemas/SendMessage'
                  ReceiveMessage: '#/components/schemas/ReceiveMessage'
                  DeleteMessage: '#/components/schemas/DeleteMessage'
                  ChangeMessageVisibility: '#/components/schemas/ChangeMessageVisibility'
                  SendMessageBatch: '#/components/schemas/SendMessageBatch'
                  DeleteMessageBatch: '#/components/schemas/DeleteMessageBatch'
                  ChangeMessageVisibilityBatch: '#/components/schemas/ChangeMessageVisibilityBatch'
                  ReturnMessage: '#/components/schemas/ReturnMessage'
                  ReturnMessageBatch: '#/components/schemas/ReturnMessageBatch'
                  PeekMessage: '#/components/schemas/PeekMessage'
                  SampleMessages: '#/components/schemas/SampleMessages'
                  SignalMessage: '#/components/schemas/SignalMessage'
                  StopMessage: '#/components/schemas/StopMessage'
            examples:
              SendMessage:
                summary: Send a message
                value: {Action: SendMessage, MessageBody: hello, MessageAttributes: {kind: greeting}}
              ReceiveMessage:
                summary: Receive messages
                value: {Action: ReceiveMessage, MaxNumberOfMessages: 10, WaitTimeSeconds: 5}
              DeleteMessage:
                summary: Delete a message
                value: {Action: DeleteMessage, ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6}
              ChangeMessageVisibility:
                summary: Extend the lease of a message
                value:
                  Action: ChangeMessageVisibility
                  ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6
                  VisibilityTimeout: 60
              SendMessageBatch:
                summary: Send several messages
                value:
                  Action: SendMessageBatch
                  Entries:
                    - {Id: a, MessageBody: one}
                    - {Id: b, MessageBody: two, DelaySeconds: 5}
              DeleteMessageBatch:
                summary: Delete several messages
                value:
                  Action: DeleteMessageBatch
                  Entries:
                    - {Id: a, ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6}
              ChangeMessageVisibilityBatch:
                summary: Extend the leases of several messages
                value:
                  Action: ChangeMessageVisibilityBatch
                  Entries:
                    - {Id: a, ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6, VisibilityTimeout: 60}
              ReturnMessage:
                summary: Return a message after a failure
                value:
                  Action: ReturnMessage
                  ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6
                  Error: 'smtp_timeout: mail.example.com did not answer'
              ReturnMessageBatch:
                summary: Return several messages
                value:
                  Action: ReturnMessageBatch
                  Entries:
                    - {Id: a, ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6, Error: 'smtp_timeout: mail.example.com did not answer'}
              PeekMessage:
                summary: Look at dead messages
                value:
                  Action: PeekMessage
                  Filter: {State: dead, Error: smtp_timeout}
              SampleMessages:
                summary: Choose the jobs for a check
                value: {Action: SampleMessages, Size: 100}
              SignalMessage:
                summary: Send a signal to a job
                value: {Action: SignalMessage, MessageDeduplicationId: order-17, Name: approval, Value: '{"by": "ada"}'}
              StopMessage:
                summary: Stop a job
                value: {Action: StopMessage, MessageDeduplicationId: order-17, Reason: customer}
      # The schema of the response to each action, and the error codes that not every action has.
      x-actions:
        SendMessage:
          response: SentMessage
          codes: [disk_low, idempotency_key_reused, key_taken, message_too_long, queue_full, set_expired, set_not_found, set_sealed]
        ReceiveMessage: {response: ReceivedMessages, codes: [limit_reached]}
        DeleteMessage:
          response: DeletedMessage
          codes:
            [disk_low, idempotency_key_reused, key_taken, limit_reached, message_not_found, message_too_long, queue_full, receipt_superseded,
             compensations_held, invalid_step, job_changed, set_not_found, set_sealed, task_running]
        ChangeMessageVisibility:
          response: DeletedMessage
          codes:
            [busy, disk_low, invalid_step, key_taken, limit_reached, message_not_found, message_not_leased, message_too_long, queue_full,
             job_stopped, receipt_superseded, set_not_found, set_sealed]
        SendMessageBatch: {response: BatchResult, codes: [disk_low, idempotency_key_reused, message_too_long]}
        DeleteMessageBatch: {response: BatchResult, codes: [disk_low]}
        ChangeMessageVisibilityBatch: {response: BatchResult, codes: [disk_low]}
        ReturnMessage:
          response: ReturnedMessage
          codes:
            [busy, compensations_held, disk_low, has_parent, invalid_step, job_not_dead, job_waits, key_taken, limit_reached, message_not_found, message_too_long,
             job_changed, queue_full, receipt_superseded, set_expired, set_not_found, set_sealed, task_running, wrong_state]
        ReturnMessageBatch: {response: BatchResult, codes: [disk_low, message_too_long]}
        PeekMessage: {response: Peeked, codes: [limit_reached, message_not_found]}
        SampleMessages: {response: SampledMessages, codes: [limit_reached]}
        SignalMessage: {response: SignalledMessage, codes: [disk_low, idempotency_key_reused, job_changed, key_taken, limit_reached, message_not_found, queue_full]}
        StopMessage:
          response: SignalledMessage
          codes: [idempotency_key_reused, job_changed, job_not_dead, limit_reached, message_not_found, stop_too_late, task_running]
      responses:
        '200':
          description: The action is done. A batch can succeed in part, so check its `Failed` entries.
          headers:
            Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}
            Idempotent-Replayed: {$ref: '#/components/headers/Idempotent-Replayed'}
          content:
            application/json:
              schema:
                oneOf:
                  - $ref: '#/components/schemas/SentMessage'
                  - $ref: '#/components/schemas/ReceivedMessages'
                  - $ref: '#/components/schemas/DeletedMessage'
                  - $ref: '#/components/schemas/ReturnedMessage'
                  - $ref: '#/components/schemas/BatchResult'
                  - $ref: '#/components/schemas/Peeked'
                  - $ref: '#/components/schemas/SampledMessages'
                  - $ref: '#/components/schemas/SignalledMessage'
              examples:
                SendMessage:
                  value: {MessageId: 00000000-0000-0000-0000-000000000001, status: sent}
                ReceiveMessage:
                  value:
                    Messages:
                      - MessageId: 00000000-0000-0000-0000-000000000001
                        Body: hello
                        Attributes: {kind: greeting}
                        ReceiptHandle: AAAAAAAAAAMAAAAAAAAAAQAAAAGVx1n2p0Qe3kq6
                DeleteMessage:
                  value: {message: Message deleted successfully}
                ChangeMessageVisibility:
                  value: {message: Visibility timeout changed successfully}
                SendMessageBatch:
                  value:
                    Successful: [{Id: a, MessageId: 00000000-0000-0000-0000-000000000001}]
                    Failed: [{Id: b, Code: queue_full, Message: The queue is full.}]
                DeleteMessageBatch:
                  value: {Successful: [{Id: a}], Failed: []}
                ChangeMessageVisibilityBatch:
                  value: {Successful: [{Id: a}], Failed: []}
                ReturnMessage:
                  value: {State: delayed, Until: '2026-11-22T22:10:17Z'}
                ReturnMessageBatch:
                  value: {Successful: [{Id: a, State: delayed, Until: '2026-11-22T22:10:17Z'}], Failed: []}
                SampleMessages:
                  value: {MessageIds: [00000000-0000-0000-0000-000000000007], Waiting: 1, Others: 0, Dead: 0}
                PeekMessage:
                  value:
                    Messages:
                      - MessageId: 00000000-0000-0000-0000-000000000007
                        Body: hello
                        Attributes: {kind: greeting}
                        State: dead
                        Since: '2026-11-22T22:10:17Z'
                        Sent: '2026-11-22T22:09:40Z'
                        Attempts: 5
                        Priority: 0
                        Failures:
                          - Received: '2026-11-22T22:10:07Z'
                            Failed: '2026-11-22T22:10:17Z'
                            Until: null
                            Worker: mailer-1
                            Error: 'smtp_timeout: mail.example.com did not answer'
                SignalMessage:
                  value: {MessageId: 00000000-0000-0000-0000-000000000001}
                StopMessage:
                  value: {MessageId: 00000000-0000-0000-0000-000000000001}
        '202':
          description: |
            `ReturnMessage`, `StopMessage` or `DeleteMessage` has started a task for the messages that match its `Filter`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/StartedTask'}
              example: {TaskId: '41'}
        '400':
          description: |
            - `invalid`: A field is missing or has an invalid value, and `detail` names it. Or the job to wait for is not kept, or
              follow-up jobs with `Overflow` can never fit into their queue.
            - `invalid_step`: The job cannot have this step or wait, because of a limit, a repeated name or its children. A retry
              does not help.
            - `invalid_json`: The body is not a valid JSON object.
            - `message_too_long`: The messages of the request have more than 1 MiB, or the copies for a topic more than 16 MiB.
            - `body_unreadable`: The connection broke before the body was complete.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '404':
          description: |
            - `queue_not_found`: There is no queue with this name, or the `Queue` of a return, a call or a follow-up job does
              not exist.
            - `message_not_found`: The message is deleted, or it belongs to another queue.
            - `receipt_superseded`: Another consumer has received the message, it was returned by its ID, or it is in the
              dead-letter queue. Only the newest receipt handle is valid.
            - `set_not_found`: There is no set with the name in `Set`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '409':
          description: |
            - `idempotency_key_reused`: The `Idempotency-Key` belongs to another request. Use a new one.
            - `message_not_leased`: The message was returned or is dead. Receive the message again.
            - `key_taken`: Another job has the same `MessageDeduplicationId`, so the message is not returned or rerun, or the signal is not sent. The detail names that job.
              Or the job to replace has steps or signals. Or the key of the job to rerun is in use.
            - `job_waits`: The job waits for its children, so it cannot be returned or moved.
            - `has_parent`: The job is a child whose parent knows that it has failed. Retry the parent, or use `Redo`.
            - `job_not_dead`: `Redo` needs a dead job, or a dead letter that neither runs nor waits. So does a stop with `Force`
              during a commit.
            - `wrong_state`: `MessageBody` needs a job that does not run, wait or roll back, and `Rerun` needs a finished job that has no rerun yet and still has its whole input.
              `OnlyFailed` needs a job that has failed.
            - `job_changed`: The job no longer has the version in `IfVersion`. Look at it again.
            - `job_stopped`: The job is stopped, so no try with `OnRollback` or `Commit` can begin. Return the job with `Stopped`.
            - `stop_too_late`: The stop has `BeforeCommit`, and the commit of the job has begun or succeeded. The job continues.
            - `compensations_held`: The job to cancel holds compensations or is in its commit. Stop it, or use `Force`. Or the job to stop is a compensation.
              Or the job to retry is a compensation whose job has committed, which needs `Force`.
            - `task_running`: The queue has another task that has not ended. Wait for it or cancel it.
            - `set_sealed`: The `Set` is sealed, so only follow-up jobs and children of its members can join it.
            - `set_expired`: The `Set` got neither a member nor its seal for a day.
            - `limit_reached`: The cluster has 100,000 long polls, 100,000 waits, or 1,000 tasks that have not ended. Or the job
              has no room for the signal.
            - `upgrade_unfinished`: This feature starts one hour after the last node was upgraded.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '429':
          description: |
            - `queue_full`: The queue, or a blocking subscriber of the topic, has `max_length` messages. Delete messages or raise
              `max_length`. Or a quota is reached, which `detail` names.
            - `busy`: Too many messages are moving to other queues. Retry later.
          headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '507': {$ref: '#/components/responses/DiskLow'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster:
    get:
      operationId: viewCluster
      tags: [Cluster]
      summary: Show the cluster and its nodes
      description: Also works while the cluster has no leader.
      parameters:
        - name: consistency
          in: query
          description: |
            With `stale`, the node returns what it knows. With `linearizable`, it asks all members first, which needs a
            leader. Without the parameter, a follower asks the leader for the level during an upgrade, for at most 0.8 seconds.
          schema: {type: string, enum: [linearizable, stale], default: stale}
      responses:
        '200':
          description: The cluster from the point of view of this node.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cluster'}
              example:
                cluster_id: 5a0c...
                node: node-1
                leader: node-1
                term: 2
                leader_last_contact_ms: 0
                summary: Healthy. 1 of 1 voter up. You can lose 0 nodes.
                level: 8
                members:
                  - name: node-1
                    id: node-1-5f3a...
                    voter: true
                    leader: true
                    http: 'http://127.0.0.1:9080'
                    cluster: 127.0.0.1:9081
                    lag: 0
                    version: 1.0.0
                    last_contact_ms: 0
                    up: true
                    ready: true
                    lag_seconds: 0
                    applied_index: 117
                    disk_free: 52000000000
                    disk_low: false
                    clock_difference_ms: 0
                    draining: false
                    plain_http: false
                    started: '2026-12-17T02:44:00Z'
                    disk_write_p99_ms: 2.1
                state_hashes:
                  - {index: 118, hash: 3fa1c0de5b7702e9}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        default: {$ref: '#/components/responses/Error'}

  /v1/audit:
    get:
      operationId: listAuditRecords
      tags: [Cluster]
      summary: Show who changed the cluster (admins only)
      description: |
        The audit trail has each request that needs the right `manage` or `admin`, also if it was rejected, and each backup,
        new leader and new node. It leaves out signals, and has only the forbidden requests for temporary
        queues. Records are deleted after 400 days, or when there are more than 100,000.
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
        - name: by
          in: query
          description: Only the requests of this user or API key.
          schema: {type: string}
        - name: queue
          in: query
          description: Only the requests that concern this queue.
          schema: {type: string}
        - name: user
          in: query
          description: Only the requests of this user, and those that change this user.
          schema: {type: string}
        - name: api_key_id
          in: query
          description: Only the requests of the API key with this ID, and those that have created, changed or revoked it.
          schema: {type: string}
        - name: action
          in: query
          description: Only the records with this `action`, such as `set_rights`.
          schema: {type: string}
      responses:
        '200':
          description: The records, from oldest to newest.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AuditRecords'}
              example:
                records:
                  - id: '4821'
                    time: '2026-12-17T02:40:12Z'
                    by: lena
                    action: purge
                    target: invoices.render
                    messages: 9
                    count: 1
                    from: 10.0.0.5
                    request_id: 6f0c91ae
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/backup:
    get:
      operationId: downloadBackup
      tags: [Cluster]
      summary: Download a backup
      description: |
        The backup contains all queues, messages, users and API keys. It does not contain the keys with which the cluster
        signs tokens. It is not encrypted, and the hash of an API key with `sqs` is a working SQS credential.
        `fastqueue restore` makes a new cluster of it. The connection closes early if the client reads less
        than 1 MiB a second, so compare the length with `Content-Length`.
      parameters:
        - name: consistency
          in: query
          description: |
            With `linearizable`, the backup includes every write that was confirmed before the request. With `stale`, it
            contains the state of this node, which needs no leader.
          schema: {type: string, enum: [linearizable, stale], default: linearizable}
      responses:
        '200':
          description: The backup, with checksums.
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403':
          description: |
            - `forbidden`: You need the right `backup`.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        '429':
          description: |
            - `busy`: The node is writing another backup, or has a damaged file. Retry later or use another node.
          headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/members/{name}:
    delete:
      operationId: removeMember
      tags: [Cluster]
      summary: Remove a node from the cluster (admins only)
      description: The removed node rejects all requests. It can join again with an empty data directory.
      parameters:
        - name: name
          in: path
          required: true
          description: The name of the node.
          schema: {type: string}
          example: node-3
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/MemberNotFound'}
        '409': {$ref: '#/components/responses/QuorumAtRisk'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/leader:
    post:
      operationId: transferLeadership
      tags: [Cluster]
      summary: Transfer the leadership to another node (admins only)
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewLeader'}
            example: {name: node-2}
      responses:
        '200':
          description: The new leader.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Leader'}
              example: {leader: node-2}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/MemberNotFound'}
        '409': {$ref: '#/components/responses/QuorumAtRisk'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/callers:
    get:
      operationId: listCallers
      tags: [Cluster]
      summary: List the busiest callers (admins only)
      description: |
        Lists up to 100 users, API keys and subjects with their last minute, added up over all nodes. The busiest comes first.
        A request, an open poll and 1,000 received bytes weigh the same. SQS requests count, but requests
        without a credential, such as health checks, do not.
      responses:
        '200':
          description: The callers.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Callers'}
              example:
                callers: [{name: ads, api_key_id: '17', requests: 412, received_bytes: 398000000, rejections: 96, open_polls: 4}]
                missing_nodes: []
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/resume:
    post:
      operationId: resumeCluster
      tags: [Cluster]
      summary: End the pause of a restored cluster (admins only)
      description: |
        It ends the pause that `fastqueue restore` has begun. Queues and schedules that are paused themselves stay so.
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NoFields'}
            example: {}
      responses:
        '200':
          description: The cluster is not paused.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ResumedCluster'}
              example: {was_paused: true}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/advance:
    post:
      operationId: advanceClock
      tags: [Cluster]
      summary: Skip time on a test node
      description: |
        Moves the clock from one timer or schedule to the next, and lets the workers finish in between. It needs a single node
        with `--test-clock`, and the right `manage *`. A retry skips the time again.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ClockAdvance'}
            example: {seconds: 259200}
      responses:
        '200':
          description: The time has passed, and the workers have finished.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AdvancedClock'}
              example: {time: '2026-11-25T22:10:17Z'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: |
            - `no_test_clock`: The node runs without `--test-clock`, or its cluster has several members.
            - `advance_timeout`: The workers have not finished in time. `detail` says why, and how far the clock has advanced.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/rotate-keys:
    post:
      operationId: rotateKeys
      tags: [Cluster]
      summary: End all logins and revoke all join tokens (admins only)
      description: |
        Use it after the disk of a node was stolen or copied. It replaces the keys that sign tokens, so all users log in
        again. API keys stay valid. The response has a new join token, which does not expire.
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NoFields'}
            example: {}
      responses:
        '200':
          description: The new join token.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedJoinToken'}
              example: {id: 9d02b6c1, token: ..., created: '2026-11-22T22:10:17Z', expires: null}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/join-tokens:
    post:
      operationId: createJoinToken
      tags: [Cluster]
      summary: Create a join token (admins only)
      description: |
        A new node needs a join token to join the cluster. Only this response contains the token itself. A cluster can
        have 100 join tokens. This needs the access token of a login, not an API key.
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewJoinToken'}
            example: {expires_in_seconds: 600}
      responses:
        '201':
          description: The new join token.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedJoinToken'}
              example: {id: 7c1e4f0a, token: ..., created: '2026-11-22T22:10:17Z', expires: '2026-11-22T22:20:17Z'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/LimitReached'}
        default: {$ref: '#/components/responses/Error'}
    get:
      operationId: listJoinTokens
      tags: [Cluster]
      summary: List join tokens (admins only)
      parameters:
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/After'
        - $ref: '#/components/parameters/Consistency'
      responses:
        '200':
          description: The join tokens, sorted by ID. The tokens themselves are not included.
          headers: {Link: {$ref: '#/components/headers/Link'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/JoinTokens'}
              example: {join_tokens: [{id: 7c1e4f0a, created: '2026-11-22T22:10:17Z', expires: '2026-11-22T22:20:17Z'}]}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        default: {$ref: '#/components/responses/Error'}

  /v1/cluster/join-tokens/{id}:
    delete:
      operationId: revokeJoinToken
      tags: [Cluster]
      summary: Revoke a join token (admins only)
      description: Nodes that joined with the token stay in the cluster.
      parameters:
        - name: id
          in: path
          required: true
          description: The ID of the join token, as in the list.
          schema: {type: string}
          example: 7c1e4f0a
      responses:
        '204': {$ref: '#/components/responses/Done'}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404':
          description: |
            - `join_token_not_found`: There is no join token with this ID.
          content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
        default: {$ref: '#/components/responses/Error'}

  /livez:
    get:
      operationId: livez
      tags: [Node]
      summary: Check that the process is alive
      description: |
        Use it to decide when to restart a node. A node that waits for other nodes is alive.
      security: []
      responses:
        '200':
          description: The process is alive.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Liveness'}
              example: {status: alive}
        default: {$ref: '#/components/responses/Error'}

  /readyz:
    get:
      operationId: readyz
      tags: [Node]
      summary: Check whether the node is ready for requests
      description: |
        Use it for load balancers. After its start, a node is ready when it has caught up with the leader.
      security: []
      responses:
        '200':
          description: The node is ready.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
              example: {status: ready, reasons: []}
        '503':
          description: |
            Send requests to another node. `reasons` explains why. A reason that begins with `disk_full:` means that the
            node waits for free disk space before it starts.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
              example: {status: not ready, reasons: [the node is stopping]}
        default: {$ref: '#/components/responses/Error'}

  /metrics:
    get:
      operationId: showMetrics
      tags: [Node]
      summary: Get metrics for Prometheus
      description: |
        Requests from the machine of the node need no credentials. Other requests need them unless the node runs with
        `--metrics-open`.
      security: [{}, {bearer: []}, {apiKey: []}]
      parameters:
        - name: queue
          in: query
          description: |
            Return only the metrics of queues whose names match this pattern. `*` matches any characters, `?` matches
            one character, and `[a-c]` matches one of these characters.
          schema: {type: string, minLength: 1, maxLength: 80}
          example: jobs-*
      responses:
        '200':
          description: The metrics in the text format of Prometheus.
          content: {text/plain: {schema: {type: string}}}
        '400': {$ref: '#/components/responses/InvalidRequest'}
        '401': {$ref: '#/components/responses/Unauthenticated'}
        '429': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Error'}

  /openapi.json:
    get:
      operationId: showOpenAPI
      tags: [Node]
      summary: Get this document
      security: []
      responses:
        '200':
          description: An OpenAPI 3.0 document.
          content: {application/json: {schema: {type: object}}}
        default: {$ref: '#/components/responses/Error'}

  /docs:
    get:
      operationId: showDocs
      tags: [Node]
      summary: Show this document as a web page
      security: []
      responses:
        '200':
          description: This page.
          content: {text/html: {schema: {type: string}}}
        default: {$ref: '#/components/responses/Error'}

components:
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      description: The `access_token` from `POST /v1/auth/login`, which is valid for 15 minutes, or an API key.
    apiKey:
      type: apiKey
      in: header
      name: X-API-Key
      description: An API key. It begins with `fqk_`.

  parameters:
    Force:
      name: force
      in: query
      description: |
        Whether to delete compensations, jobs in their commit and `once` keys, too. Otherwise, a queue that holds any stays as it is.
        The check reads about two million started, delayed or finished jobs. Beyond that, the request needs `force` in any case.
      schema: {type: string, enum: ['true', 'false'], default: 'false'}
    QueueName:
      name: name
      in: path
      required: true
      description: The name of the queue.
      schema: {type: string}
      example: jobs
    SetName:
      name: name
      in: path
      required: true
      description: The name of the set.
      schema: {type: string}
      example: import-17
    Limit:
      name: limit
      in: query
      description: The maximum number of items in the response. Without it, the response has the whole list.
      schema: {type: integer, minimum: 1, maximum: 1000}
    After:
      name: after
      in: query
      description: Continue the list after this name or ID. The `Link` header of the previous page contains it.
      schema: {type: string, maxLength: 256}
    Consistency:
      name: consistency
      in: query
      description: |
        With `linearizable`, the response includes every earlier write. With `stale`, the node returns what it knows,
        which can be old but needs no leader.
      schema: {type: string, enum: [linearizable, stale], default: linearizable}
    UserInPath:
      name: name
      in: path
      required: true
      description: The username.
      schema: {type: string, maxLength: 128}
      example: ada
    QuotaInPath:
      name: prefix
      in: path
      required: true
      description: The start of the names of the queues, without `*`. Only the longest matching prefix applies to a queue.
      schema: {type: string}
      example: ads.
    IssuerInPath:
      name: name
      in: path
      required: true
      description: The name of the issuer.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{1,64}$'}
      example: company
    APIKeyInPath:
      name: id
      in: path
      required: true
      description: The ID of the API key, as in the list.
      schema: {type: string, pattern: '^[0-9]+$'}
      example: '12'

  headers:
    Retry-After:
      description: Seconds to wait before you retry.
      schema: {type: integer, minimum: 1}
    WWW-Authenticate:
      description: '`Bearer`'
      schema: {type: string}
    Link:
      description: '`<URL of the next page>; rel="next"`. The last page has no such header.'
      schema: {type: string}
    Ignored-Fields:
      description: |
        Fields of the request that FastQueue does not know and ignored, for example because of a typo: up to 10 names as
        a JSON array.
      schema: {type: string}
    Idempotent-Replayed:
      description: '`true` if this is the stored response to an earlier request with the same `Idempotency-Key`.'
      schema: {type: string}

  responses:
    DiskLow:
      description: |
        - `disk_low`: The disks of a majority of the nodes are almost full, and this write needs space. You can still
          receive, delete and purge messages.
      headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    ScheduleNotFound:
      description: |
        - `schedule_not_found`: There is no schedule with this name.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    SetNotFound:
      description: |
        - `set_not_found`: There is no set with this name.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    TaskNotFound:
      description: |
        - `task_not_found`: There is no task with this ID.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Done:
      description: Done. The response has no body.
    Tokens:
      description: The tokens of the login.
      headers: {Ignored-Fields: {$ref: '#/components/headers/Ignored-Fields'}}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Tokens'}
          example: {access_token: eyJhbGciOiJIUzI1NiIs..., refresh_token: eyJhbGciOiJIUzI1NiIs...}
    InvalidRequest:
      description: |
        - `invalid`: A field or parameter is missing or has an invalid value. `detail` names it.
        - `invalid_json`: The body is not a valid JSON object.
        - `body_unreadable`: The connection broke before the body was complete.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Unauthenticated:
      description: |
        - `unauthenticated`: The access token or API key is missing or not valid.
        - `token_expired`: The access token has expired. Refresh it or log in again.
      headers: {WWW-Authenticate: {$ref: '#/components/headers/WWW-Authenticate'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    InvalidCredentials:
      description: |
        - `invalid_credentials`: The username or the password is wrong.
        - `user_changed`: The password was changed during the request. Try again with the new one.
      headers: {WWW-Authenticate: {$ref: '#/components/headers/WWW-Authenticate'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    InvalidRefreshToken:
      description: |
        - `refresh_invalid`: The refresh token has expired or is revoked. Log in again.
        - `refresh_reused`: The refresh token was used before, so the login has ended. Log in again.
      headers: {WWW-Authenticate: {$ref: '#/components/headers/WWW-Authenticate'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Forbidden:
      description: |
        - `forbidden`: You need the right `admin`.
        - `foreign_page`: A web page of another origin sent this request.
        - `https_required`: Other machines must use HTTPS.
        - `certificate_required`: Other machines need a client certificate.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    QueueNotFound:
      description: |
        - `queue_not_found`: There is no queue with this name, or its limiter or one of its `topics` does not exist.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    APIKeyNotFound:
      description: |
        - `api_key_not_found`: There is no API key with this ID.
        - `user_not_found`: There is no user with the name in `username`.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    UserNotFound:
      description: |
        - `user_not_found`: There is no user with this name.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    MemberNotFound:
      description: |
        - `member_not_found`: The cluster has no node with this name. `detail` lists the nodes.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    LastAdmin:
      description: |
        - `last_admin`: This is the last admin. Give the right `admin` to another user first.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    LimitReached:
      description: |
        - `limit_reached`: There are too many of them. Delete one that you no longer need.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    QuorumAtRisk:
      description: |
        - `majority_at_risk`: The cluster could lose its majority or its leader. `detail` explains why.
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Error:
      description: |
        Every operation can return these errors:
        - `forbidden` (403): You lack the right that `detail` names.
        - `foreign_page` (403): A web page of another origin sent this request.
        - `https_required` (403): Other machines must use HTTPS.
        - `certificate_required` (403): Other machines need a client certificate.
        - `upgrade_unfinished` (409): This feature starts one hour after the last node was upgraded. `detail` names the time.
        - `body_too_large` (413): The body has more than 8 MiB (messages and declarations), 64 KiB (other requests) or 8 KiB (requests
          without credentials).
        - `unsupported_encoding` (415): The body is compressed. Send it without `Content-Encoding`.
        - `internal` (500): The node has a problem. Its log has the reason under the `request_id`.
        - `issuer_unavailable` (503): The node cannot fetch the key of a token from its issuer.
        - `no_leader` (503): The cluster has no leader at the moment, or the node is a standby. Retry later or at another node.
        - `overloaded` (503): The node or the leader has too many requests. Retry later.
        - `timeout` (503): The cluster did not respond in time. Check `outcome` before you retry a write.
      headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    Busy:
      description: |
        - `busy`: The node handles too many requests of this kind. Retry later.
      headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}
    TooManyAttempts:
      description: |
        - `too_many_attempts`: Too many wrong passwords came from your address. Retry later.
        - `busy`: The node checks too many passwords. Retry later.
      headers: {Retry-After: {$ref: '#/components/headers/Retry-After'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Error'}}}

  # Requests with additionalProperties: false reject fields that they do not know. The others ignore them.
  schemas:
    Error:
      type: object
      required: [detail, code, request_id]
      properties:
        detail: {type: string, description: What went wrong and what to do next.}
        code: {type: string, description: The kind of error.}
        right: {type: string, description: 'The right that you lack, if the code is `forbidden`.'}
        request_id: {type: string, description: The ID of the request in the logs of the nodes.}
        outcome: {type: string, enum: [not_applied, unknown], description: Whether a write had an effect.}
        warning: {$ref: '#/components/schemas/Warning'}
    Warning:
      type: string
      description: Only if FastQueue ignored a field that looks like a mistake, if settings of a queue contradict each other, or if a link tag has an invalid URL.
    Confirmation:
      type: object
      required: [message]
      properties:
        message: {type: string, description: What was done.}
        warning: {$ref: '#/components/schemas/Warning'}
    NoFields:
      type: object
      additionalProperties: false

    NewUser:
      type: object
      required: [username, password]
      properties:
        username:
          type: string
          minLength: 1
          maxLength: 128
          description: 1 to 128 bytes, without control characters and without spaces at the start or the end.
        password: {$ref: '#/components/schemas/NewPassword'}
        can: {$ref: '#/components/schemas/Rights'}
    Rights:
      type: array
      maxItems: 50
      items: {type: string, pattern: '^((look|send|receive|manage) ([A-Za-z0-9._-]{0,80}\*?|@registered)|backup|admin)$'}
      description: |
        What a user or an API key can do. A pattern is the name of a queue, or the start of names followed by `*`,
        or `@registered` for the queues of self-registered users. To move messages into another queue, or to name it as the
        `dead_letter_queue`, you also need `send` there. Dead letters go back to their source without it.
        - `look PATTERN`: See the settings and numbers of queues.
        - `send PATTERN`: Look, send messages and signals, cancel messages by `MessageDeduplicationId`, read your own ones, and use sets.
        - `receive PATTERN`: Look, read messages, receive and delete them, and subscribe to a topic.
        - `manage PATTERN`: All of the above. Create, change, purge and delete queues, and change any of their messages.
        - `backup`: Download a backup.
        - `admin`: Everything. API keys cannot have this right.
    Username:
      type: object
      required: [username]
      properties:
        username: {type: string}
        warning: {$ref: '#/components/schemas/Warning'}
    Credentials:
      type: object
      required: [username, password]
      properties:
        username: {type: string, minLength: 1}
        password: {type: string, minLength: 1, format: password}
    NewPassword: {type: string, minLength: 8, maxLength: 128, format: password}
    PasswordChange:
      type: object
      required: [username, old_password, new_password]
      properties:
        username: {type: string, minLength: 1}
        old_password: {type: string, minLength: 1, format: password}
        new_password: {$ref: '#/components/schemas/NewPassword'}
    PasswordReset:
      type: object
      additionalProperties: false
      required: [username, new_password]
      properties:
        username: {type: string, minLength: 1}
        new_password: {$ref: '#/components/schemas/NewPassword'}
    RefreshToken:
      type: object
      required: [refresh_token]
      properties:
        refresh_token: {type: string, minLength: 1, description: The newest refresh token of the login.}
    Logout:
      type: object
      additionalProperties: false
      required: [refresh_token]
      properties:
        refresh_token: {type: string, minLength: 1, description: Any refresh token of the login.}
    Tokens:
      type: object
      required: [access_token, refresh_token]
      properties:
        access_token: {type: string, description: 'Send it with other requests as `Authorization: Bearer <token>`.'}
        refresh_token: {type: string, description: Use it once to get new tokens.}
        warning: {$ref: '#/components/schemas/Warning'}
    Users:
      type: object
      required: [users]
      properties:
        users: {type: array, items: {$ref: '#/components/schemas/User'}}
    User:
      type: object
      required: [username, can, created]
      properties:
        username: {type: string}
        can: {$ref: '#/components/schemas/Rights'}
        created: {type: string, format: date-time, nullable: true, description: '`null` if it is not known.'}
        version: {$ref: '#/components/schemas/SettingsVersion'}
    SettingsVersion:
      type: string
      description: |
        For `if_version`. It changes with the settings, and not with use. Only the response to a `GET` has it. It is missing
        until an upgrade of the cluster has ended.
    IfSettingsVersion:
      type: string
      description: |
        The `version` that you have read. If another request has changed the settings since, nothing changes, and the request fails
        with `settings_changed`. `none` means that a quota or an issuer must not exist yet. Without a version, the request applies
        in any case.
    UserChange:
      type: object
      additionalProperties: false
      required: [can]
      properties:
        can: {$ref: '#/components/schemas/Rights'}
        if_version: {$ref: '#/components/schemas/IfSettingsVersion'}
    UserRights:
      type: object
      required: [username, can]
      properties:
        username: {type: string}
        can: {$ref: '#/components/schemas/Rights'}
    Caller:
      type: object
      required: [can]
      properties:
        username: {type: string, description: 'Of a user, or `ISSUER:NAME` for the token of a trusted issuer.'}
        issuer: {type: string, description: The name of the trusted issuer.}
        api_key: {type: string, description: The name of the API key.}
        api_key_id: {type: string, description: The ID of the API key.}
        can: {$ref: '#/components/schemas/Rights'}
        admins: {type: array, items: {type: string}, description: 'Whom to ask for more rights. Only for users.'}

    QuotaChange:
      type: object
      additionalProperties: false
      properties:
        max_bytes: &maxBytes {type: integer, format: int64, minimum: 0, description: The limit for `bytes`. 0 means no limit.}
        max_objects: &maxObjects {type: integer, format: int64, minimum: 0, description: The limit for `objects`. 0 means no limit.}
        full: &quotaFull {type: boolean, description: 'Sends of producers get `queue_full`, whatever the usage. Workers continue.'}
        if_version: {$ref: '#/components/schemas/IfSettingsVersion'}
    Quota:
      type: object
      required: [prefix, max_bytes, max_objects, full, bytes, open_bytes, finished_bytes, objects]
      properties:
        prefix: {type: string}
        max_bytes: *maxBytes
        max_objects: *maxObjects
        full: *quotaFull
        bytes: {type: integer, format: int64, description: The size of all jobs with their steps and results.}
        open_bytes: {type: integer, format: int64, description: 'Unfinished jobs, also dead ones. At `max_bytes`, sends get `queue_full`.'}
        finished_bytes: {type: integer, format: int64, description: Finished jobs. They are trimmed while `bytes` exceeds `max_bytes`.}
        objects: {type: integer, format: int64, description: 'Queues, schedules, and sets that have not ended.'}
        trimming:
          type: boolean
          description: |
            Only in the list, if the quota has deleted finished jobs in the last 15 minutes. A node forgets
            this when it restarts.
        version: {$ref: '#/components/schemas/SettingsVersion'}
    Quotas:
      type: object
      required: [quotas, counting]
      properties:
        quotas: {type: array, items: {$ref: '#/components/schemas/Quota'}}
        counting: {type: boolean, description: 'The cluster is still counting the jobs from before its upgrade, so the bytes are too low.'}
    NewIssuer:
      type: object
      additionalProperties: false
      required: [url, audience, rules]
      properties:
        name: {type: string, description: The name in the path.}
        url: &issuerURL {type: string, description: 'The claim `iss` of its tokens. It needs HTTPS, except on loopback.'}
        audience: &audience {type: string, description: 'The claim `aud` of its tokens, and the client ID for the console.'}
        rules: &rules
          type: array
          items: {$ref: '#/components/schemas/IssuerRule'}
          description: A token has the rights of all rules that it matches, and is rejected without one. An issuer can have 100 rules.
        name_claim: &nameClaim {type: string, description: 'The claim that names the caller in the audit trail. The default is `sub`.'}
        kubernetes: &kubernetes {type: boolean, description: Each node gets the keys from the API server of its pod.}
        ca: &issuerCA {type: string, description: 'Certificate authorities for its HTTPS, in PEM format. The default is those of the system.'}
        login: &login {type: boolean, description: The console offers a login with it.}
        scopes: &scopes {type: array, items: {type: string}, description: The console asks for them in addition to `openid`.}
        client_secret:
          type: string
          description: For the console. If it is missing, the stored one stays, unless `url` or `audience` changes. An empty one removes it.
        if_version: {$ref: '#/components/schemas/IfSettingsVersion'}
    IssuerRule:
      type: object
      additionalProperties: false
      required: [claims, can]
      properties:
        claims:
          type: object
          additionalProperties: {type: string}
          description: |
            Claims with patterns, which must all match. A pattern can have one `*`. A list matches if one of its items does, and
            `a.b` names a nested claim. `email` does not match if `email_verified` is there and is not true.
            Only `email` and `upn` ignore the case of A to Z. With `login`, a token of another client (`azp`) matches only rules
            that name this client. Use only claims that people cannot choose themselves.
        can: {$ref: '#/components/schemas/Rights'}
    Issuer:
      type: object
      required: [name, url, audience, rules, name_claim, kubernetes, login, scopes]
      properties:
        name: {type: string}
        url: *issuerURL
        audience: *audience
        rules: *rules
        name_claim: *nameClaim
        kubernetes: *kubernetes
        ca: *issuerCA
        login: *login
        scopes: *scopes
        client_secret_fingerprint: {type: string, description: Changes with `client_secret`.}
        version: {$ref: '#/components/schemas/SettingsVersion'}
    Issuers:
      type: object
      required: [issuers]
      properties:
        issuers: {type: array, items: {$ref: '#/components/schemas/Issuer'}}

    NewAPIKey:
      type: object
      additionalProperties: false
      required: [name, can]
      properties:
        name:
          type: string
          minLength: 1
          maxLength: 128
          description: A name for the list, such as the program that uses the key.
        key:
          type: string
          pattern: '^fqk_[A-Za-z0-9_-]{43}$'
          description: |
            The key itself: `fqk_` and 32 random bytes in base64url without padding. By default, the node generates it.
            Keys have a fast hash, so the bytes must come from a secure random generator.
        can: {$ref: '#/components/schemas/KeyRights'}
        expires_in_days: {$ref: '#/components/schemas/ExpiresInDays'}
        sqs:
          type: boolean
          default: false
          description: |
            Whether the key has a credential for Amazon SQS clients. Send `true` only if you need one, because disks and backups
            of the cluster contain its secret.
    KeyRights:
      description: Like the rights of a user, but at least one and not `admin`.
      type: array
      minItems: 1
      maxItems: 50
      items: {type: string, pattern: '^((look|send|receive|manage) ([A-Za-z0-9._-]{0,80}\*?|@registered)|backup)$'}
    KeyOwner:
      type: string
      deprecated: true
      description: |
        The user who owns the key. The key has the current rights of this user, with `manage *` in place of `admin`, and
        is deleted with the user. Its `can` cannot be changed. New keys have no owner.
    ExpiresInDays:
      type: integer
      minimum: 0
      maximum: 36500
      description: Days from now. 0 means that the key never expires, which is the default of a new key.
    APIKeyChange:
      type: object
      additionalProperties: false
      properties:
        can: {$ref: '#/components/schemas/KeyRights'}
        expires_in_days: {$ref: '#/components/schemas/ExpiresInDays'}
        sqs: {type: boolean, enum: [false], description: Revokes the credential for Amazon SQS clients at once and forever.}
        if_version: {$ref: '#/components/schemas/IfSettingsVersion'}
    CreatedAPIKey:
      type: object
      required: [key, id, name, can, hint, created, created_by, expires, last_used, expired, sqs]
      properties:
        id: {type: string}
        name: {type: string}
        can: {$ref: '#/components/schemas/Rights'}
        owner: {$ref: '#/components/schemas/KeyOwner'}
        key: {type: string, pattern: '^fqk_[A-Za-z0-9_-]{43}$', description: The key itself. FastQueue cannot show it again.}
        access_key_id: {type: string, description: 'With `sqs`: the ID of the key for Amazon SQS clients, which sign their requests.'}
        fingerprint: {type: string, description: Identifies the key in lists.}
        secret_access_key: {type: string, description: 'With `sqs`: the secret for Amazon SQS clients.'}
        hint: {type: string, description: The first characters of the key.}
        created: {type: string, format: date-time}
        created_by: {type: string}
        expires: {type: string, format: date-time, nullable: true, description: '`null` if the key never expires.'}
        last_used: {type: string, format: date-time, nullable: true}
        expired: {type: boolean}
        sqs: {type: boolean, description: Whether the key has a credential for Amazon SQS clients.}
        version: {$ref: '#/components/schemas/SettingsVersion'}
    APIKeys:
      type: object
      required: [api_keys]
      properties:
        api_keys: {type: array, items: {$ref: '#/components/schemas/APIKey'}}
    APIKey:
      type: object
      required: [id, name, can, hint, created, created_by, expires, last_used, expired, sqs]
      properties:
        id: {type: string}
        name: {type: string}
        can: {$ref: '#/components/schemas/Rights'}
        owner: {$ref: '#/components/schemas/KeyOwner'}
        hint: {type: string, description: The first characters of the key.}
        created: {type: string, format: date-time}
        fingerprint: {type: string, description: 'The first 16 bytes of SHA-256(SHA-256(key)), in hexadecimal. The response to a change does not have it.'}
        created_by: {type: string, description: 'The user who created the key, and may be deleted.'}
        expires: {type: string, format: date-time, nullable: true, description: '`null` if the key never expires.'}
        last_used:
          type: string
          format: date-time
          nullable: true
          description: The hour of the last use, or `null` if the key was never used.
        expired: {type: boolean, description: Expired keys count towards the limit until you delete them.}
        sqs: {type: boolean, description: Whether the key has a credential for Amazon SQS clients.}
        version: {$ref: '#/components/schemas/SettingsVersion'}

    NewQueue:
      type: object
      required: [name]
      properties:
        name:
          type: string
          pattern: '^[A-Za-z0-9_-][A-Za-z0-9._-]{0,79}$'
          description: 1 to 80 letters, digits, `-`, `_` and `.`. The first one cannot be a dot. Only the name of a FIFO queue can end with `.fifo`.
        defaults: {$ref: '#/components/schemas/Defaults'}
        # openapi_requests: begin. Generated from scripts/settings. DO NOT EDIT.
        <<: &settings
          max_length: {$ref: '#/components/schemas/MaxLength'}
          visibility_timeout: {$ref: '#/components/schemas/QueueVisibilityTimeout'}
          max_attempts: {$ref: '#/components/schemas/MaxAttempts'}
          retry_delay: {$ref: '#/components/schemas/RetryDelay'}
          max_retry_delay: {$ref: '#/components/schemas/MaxRetryDelay'}
          dead_letter_queue: {$ref: '#/components/schemas/DeadLetterQueue'}
          delay: {$ref: '#/components/schemas/QueueDelay'}
          retention: {$ref: '#/components/schemas/Retention'}
          wait_time: {$ref: '#/components/schemas/WaitTime'}
          max_message_bytes: {$ref: '#/components/schemas/MaxMessageBytes'}
          paused: {$ref: '#/components/schemas/Paused'}
          max_leased: {$ref: '#/components/schemas/MaxLeased'}
          max_leased_per_group: {$ref: '#/components/schemas/MaxLeasedPerGroup'}
          max_per_second: {$ref: '#/components/schemas/MaxPerSecond'}
          max_per_period: {$ref: '#/components/schemas/MaxPerPeriod'}
          max_per_period_per_group: {$ref: '#/components/schemas/MaxPerPeriodPerGroup'}
          rate_period: {$ref: '#/components/schemas/RatePeriod'}
          deduplication_window: {$ref: '#/components/schemas/DeduplicationWindow'}
          deduplicate_content: {$ref: '#/components/schemas/DeduplicateContent'}
          deduplicate_per_group: {$ref: '#/components/schemas/DeduplicatePerGroup'}
          keep_finished: {$ref: '#/components/schemas/KeepFinished'}
          max_finished: {$ref: '#/components/schemas/MaxFinished'}
          fresh_attempts: {$ref: '#/components/schemas/FreshAttempts'}
          topics:
            type: array
            maxItems: 1000
            items: {type: string}
            description: >-
              Up to 100 existing topics, of whose later messages the queue gets copies. A new
              subscription needs the `receive` permission on its topic. If the caller also has
              `manage` on the topic and the queue is permanent, a new or existing subscription
              becomes blocking: a send to the topic fails while the queue is full. Otherwise a
              permanent queue takes copies up to ten times `max_length`, and misses further
              messages. An update replaces the whole list, and responses have it sorted. The default
              is none.
          tags: {$ref: '#/components/schemas/Tags'}
          sqs_attributes: {$ref: '#/components/schemas/SQSAttributes'}
          on_dead: {$ref: '#/components/schemas/OnDead'}
          limited_by: {$ref: '#/components/schemas/LimitedBy'}
          interruptible: {$ref: '#/components/schemas/Interruptible'}
          max_schedules: {$ref: '#/components/schemas/MaxSchedules'}
          labels: {$ref: '#/components/schemas/Labels'}
        fifo:
          type: boolean
          description: >-
            Whether the messages of each group are delivered in order, one after the other. A
            failing message blocks its group until it is dead. Each message needs a group, and
            cannot have its own priority, delay or start time. The group is the `MessageGroupId`.
            This setting can never change. The default is false.
        topic:
          type: boolean
          description: >-
            Whether the queue stores nothing, and gives a copy of each message to each queue that
            has it in `topics`. Only `fifo`, `max_message_bytes`, `tags` and the settings for
            deduplication can then differ from their defaults. This setting can never change. The
            default is false.
        delete_when_idle:
          type: integer
          minimum: 0
          maximum: 604800
          description: >-
            Makes the queue temporary: it is deleted with its messages when it has had no consumer
            for this long. From 10 to 604,800 seconds (7 days). The value 0 means that the queue is
            permanent. This setting can never change. The default is 0.
        limiter:
          type: boolean
          description: >-
            Whether the queue stores nothing, and applies its limits to all queues together that
            name it in `limited_by`. Only `max_leased`, `max_leased_per_group`, `max_per_second`,
            `max_per_period`, `max_per_period_per_group`, `rate_period`, `paused` and `tags` can
            then differ from their defaults. This setting can never change. The default is false.
    QueueChange:
      type: object
      properties:
        <<: *settings
        remove_tags:
          type: array
          maxItems: 1000
          items: {type: string}
          description: >-
            The names of the tags to remove. Only an update takes it.
        remove_subscribers:
          type: array
          maxItems: 1000
          items: {type: string}
          description: >-
            The queues whose subscriptions to this topic end. They keep their messages. Only an
            update takes it.
        nonblocking_topics:
          type: array
          maxItems: 1000
          items: {type: string}
          description: >-
            Those of `topics` whose messages the queue misses beyond ten times `max_length`, even if
            the caller manages the topic or the subscription has blocked so far. Only an update
            takes it.
        lift_pauses:
          type: boolean
          description: >-
            Whether to end the pauses that jobs have asked for, also those of groups. Only an update
            takes it.
        delete_up_to:
          type: integer
          minimum: 0
          maximum: 1000000000000
          description: >-
            How many waiting messages this update may delete. An update fails with their number if
            its `retention` would delete more, or if it clears `on_dead` while more notices wait.
            From 0 to 1,000,000,000,000. Only an update takes it.
        if_version:
          type: string
          description: >-
            The version in the details of the queue. If another request has changed its settings
            since you read them, nothing changes, and the update fails with the code
            settings_changed. Only an update takes it.
        fifo:
          type: boolean
          description: An error, because only a new queue can have this setting.
        topic:
          type: boolean
          description: An error, because only a new queue can have this setting.
        delete_when_idle:
          type: integer
          description: An error, because only a new queue can have this setting.
        limiter:
          type: boolean
          description: An error, because only a new queue can have this setting.
    MaxLength:
      type: integer
      minimum: 1
      maximum: 100000000
      description: >-
        The number of messages that the queue holds in all states, including delayed and dead ones.
        A send to a full queue gets `queue_full`. From 1 to 100,000,000. The default is 10,000.
    QueueVisibilityTimeout:
      type: integer
      minimum: 0
      maximum: 43200
      description: >-
        How long a received message is leased. The consumer has this time to delete the message.
        From 0 to 43,200 seconds (12 hours). The default is 30 seconds.
    MaxAttempts:
      type: integer
      minimum: 0
      maximum: 1000
      description: >-
        A message is dead when this many attempts have failed. An expired lease is a failed attempt,
        too. From 0 to 1,000. The value 0 means no limit, so a message is retried forever. The
        default is 0.
    RetryDelay:
      type: integer
      minimum: 0
      maximum: 86400
      description: >-
        The time between the first failed attempt and the next one. It doubles with each attempt,
        and jitter adds up to 25 %. It applies to attempts that fail with an `Error`. From 0 to
        86,400 seconds (1 day). The default is 1 second.
    MaxRetryDelay:
      type: integer
      minimum: 0
      maximum: 86400
      description: >-
        The time at which the retry delay stops doubling. Jitter adds up to 25 %. While this setting
        has its default, it rises to `retry_delay` if that is longer. From 0 to 86,400 seconds (1
        day). The default is 300 seconds (5 minutes).
    DeadLetterQueue:
      type: string
      pattern: '^([A-Za-z0-9_-][A-Za-z0-9._-]{0,79})?$'
      description: >-
        The queue to which messages move when they die. They are ready there, so its workers run
        them. If that queue is full or missing, or the name is empty, they stay dead in their own
        queue. The default is none.
    QueueDelay:
      type: integer
      minimum: 0
      maximum: 900
      description: >-
        The time until a new message without its own delay is ready. It must be shorter than
        `retention`. A message sets its own delay with `DelaySeconds`. From 0 to 900 seconds (15
        minutes). The default is 0.
    Retention:
      type: integer
      minimum: 0
      maximum: 315360000
      description: >-
        Messages expire this long after they were sent, even if they are delayed or leased. Dead
        messages stay. A change also applies to existing messages, so an update that would delete
        some needs `delete_up_to`. From 60 to 315,360,000 seconds (10 years). The value 0 means that
        messages never expire. The default is 0.
    WaitTime:
      type: integer
      minimum: 0
      maximum: 20
      description: >-
        How long a receive over HTTP without its own wait time waits for a message. A receive sets
        its own wait time with `WaitTimeSeconds`. From 0 to 20 seconds. The default is 0.
    MaxMessageBytes:
      type: integer
      minimum: 1024
      maximum: 1048576
      description: >-
        The largest size of a new message, counting the body and the attributes. From 1,024 to
        1,048,576 bytes. The default is 1,048,576 bytes.
    Paused:
      type: boolean
      description: >-
        Whether deliveries are stopped. Producers can still send, running jobs continue, and
        messages still expire. Receives return no messages, and all other requests work. The default
        is false.
    MaxLeased:
      type: integer
      minimum: 1
      maximum: 1000000
      description: >-
        The number of messages that all consumers together can lease at a time. At the limit, they
        receive no messages. Lowering the limit ends no lease. From 1 to 1,000,000. The default is
        1,000,000.
    MaxLeasedPerGroup:
      type: integer
      minimum: 0
      maximum: 1000000
      description: >-
        Like `max_leased`, for each group. It does not limit messages without a group. The group is
        the `MessageGroupId`. From 0 to 1,000,000. The value 0 means no limit. The default is 0.
    MaxPerSecond:
      type: integer
      minimum: 0
      maximum: 1000000
      description: >-
        The rate limit: the number of messages that all consumers together get in one second. They
        can all arrive at the same time. From 0 to 1,000,000. The value 0 means no limit. The
        default is 0.
    MaxPerPeriod:
      type: integer
      minimum: 0
      maximum: 1000000000
      description: >-
        The number of messages that all consumers together get in any stretch of `rate_period`.
        Retries and returned messages count, too, and all can arrive at the same time. From 0 to
        1,000,000,000. The value 0 means no limit. The default is 0.
    MaxPerPeriodPerGroup:
      type: integer
      minimum: 0
      maximum: 1000000000
      description: >-
        Like `max_per_period`, for each group. A group at its limit blocks no other group. It does
        not limit messages without a group. The group is the `MessageGroupId`. From 0 to
        1,000,000,000. The value 0 means no limit. The default is 0.
    RatePeriod:
      type: integer
      minimum: 1
      maximum: 86400
      description: >-
        The sliding window of `max_per_period` and `max_per_period_per_group`. A delivery can count
        up to 2 % longer. The window does not change `max_per_second`. From 1 to 86,400 seconds (1
        day). The default is 60 seconds (1 minute).
    DeduplicationWindow:
      type: integer
      minimum: 0
      maximum: 604800
      description: >-
        How long a deduplication key is taken after a send, whether or not the job has ended. The
        key is the `MessageDeduplicationId`. From 0 to 604,800 seconds (7 days). The value 0 means
        that the key is taken until the job has ended (deleted, expired, moved or dead). The default
        is 300 seconds (5 minutes).
    DeduplicateContent:
      type: boolean
      description: >-
        Whether a hash of the body is the deduplication key of messages without one. It needs
        `fifo`. The key is the `MessageDeduplicationId`. The default is false.
    DeduplicatePerGroup:
      type: boolean
      description: >-
        Whether each group has its own deduplication keys. It needs `fifo`. The default is false.
    KeepFinished:
      type: integer
      minimum: 0
      maximum: 2592000
      description: >-
        How long a job stays with its result when it is done, cancelled or expired. A job can
        override this with `KeepSeconds`. From 0 to 2,592,000 seconds (30 days). The value 0 means
        that the job is deleted immediately and has no result. The default is 0.
    MaxFinished:
      type: integer
      minimum: 1
      maximum: 100000000
      description: >-
        The number of finished jobs that stay. Above it, the oldest ones are deleted early. From 1
        to 100,000,000. The default is 1,000,000.
    FreshAttempts:
      type: boolean
      description: >-
        Whether dead letters that arrive in this queue begin with their first attempt. Otherwise
        their earlier attempts count towards `max_attempts` here. They keep their failures. Set it
        on the dead-letter queue, not on the queue in which they die. The job types of an App always
        give fresh attempts. The default is false.
    Tags:
      type: object
      maxProperties: 50
      additionalProperties: {type: string}
      description: >-
        Up to 50 names and values by which operators find the queue, for example the team that owns
        it. A name has 1 to 128 bytes without `=`, and a value up to 256 bytes. An update adds or
        replaces the given tags, and keeps the others. The default is none.
    SQSAttributes:
      type: object
      maxProperties: 50
      additionalProperties: {type: string}
      description: >-
        Attributes that have an effect only for clients of Amazon SQS. They are `Policy`,
        `RedriveAllowPolicy`, `FifoThroughputLimit`, `KmsMasterKeyId`,
        `KmsDataKeyReusePeriodSeconds` and `SqsManagedSseEnabled`. An update adds or replaces the
        given attributes, and an empty value removes one. The default is none.
    OnDead:
      type: string
      pattern: '^([A-Za-z0-9_-][A-Za-z0-9._-]{0,79})?$'
      description: >-
        The queue that gets a new job for each death, with the payload and the group of the dead
        job, and with its ID, queue and error as attributes. The dead job stays, so you can still
        retry it. It cannot be combined with `dead_letter_queue`. An empty name means none. The
        default is none.
    LimitedBy:
      type: string
      pattern: '^([A-Za-z0-9_-][A-Za-z0-9._-]{0,79})?$'
      description: >-
        The existing limiter whose limits this queue shares with up to 99 others. The queue's own
        limits still apply. Joining needs the `send` permission on the limiter. An empty name means
        none. The default is none.
    Interruptible:
      type: boolean
      description: >-
        Whether a stop interrupts a running job and cancels it. A replacement, the timeout of a call
        and the end of the parent then do the same, and a replacement begins only after the old
        handler has exited. Jobs that have registered a compensation or a commit are not
        interrupted, and their children only by a stop of their own. The default is false.
    MaxSchedules:
      type: integer
      minimum: 0
      maximum: 1000000
      description: >-
        The number of customer schedules that the queue can have. Lowering the limit deletes none.
        From 0 to 1,000,000. The value 0 means that the queue takes none. The default is 0.
    Labels:
      type: array
      maxItems: 1000
      items: {type: string}
      description: >-
        Up to four names of attributes that the queue indexes, so that a search for their values
        reads no other jobs. `group` means the group. Children, follow-up jobs and compensations
        inherit the labels that both queues name, if the value has at most 256 bytes. An update
        replaces the whole list, and the queue then indexes its jobs again in the background. The
        default is none.
        # openapi_requests: end
    History:
      type: object
      required: [samples]
      properties:
        samples: {type: array, description: The minutes from oldest to newest., items: {$ref: '#/components/schemas/Sample'}}
        releases:
          type: array
          description: The releases of workers that took their first job in these minutes, from oldest to newest. It is missing if there are none.
          items: {$ref: '#/components/schemas/Release'}
    Release:
      type: object
      required: [name, time]
      properties:
        name: {type: string, description: "The text after the `@` in a worker's name such as `host/4711@v1.2.3`, cut to 40 bytes."}
        time: {type: string, format: date-time, description: When a worker of this release first took a job.}
    Sample:
      type: object
      required: [time, delayed, ready, leased, dead, sent, deleted, failed, died, wait_p50_ms, wait_p99_ms, run_p50_ms, run_p99_ms]
      properties:
        time: {type: string, format: date-time, description: The start of the minute.}
        delayed: {type: integer, description: Delayed messages at the end of the minute.}
        ready: {type: integer, description: Ready messages at the end of the minute.}
        leased: {type: integer, description: Leased messages at the end of the minute.}
        dead: {type: integer, description: Dead messages at the end of the minute.}
        sent: {type: integer, description: New messages.}
        deleted: {type: integer, description: Deleted messages. Purges and tasks do not count.}
        failed: {type: integer, description: Failed attempts.}
        died: {type: integer, description: Messages that died.}
        wait_p50_ms: {type: integer, description: Median of the time that received messages were ready.}
        wait_p99_ms: {type: integer, description: 99th percentile of the time that received messages were ready.}
        run_p50_ms: {type: integer, description: Median of the time that attempts took.}
        run_p99_ms: {type: integer, description: 99th percentile of the time that attempts took.}
    Groups:
      type: object
      required: [groups]
      properties:
        groups: {type: array, items: {$ref: '#/components/schemas/Group'}}
    Group:
      type: object
      required: [name, ready, leased, oldest_message_age]
      properties:
        name: {type: string, description: 'The `MessageGroupId`, or an empty string for the messages without one.'}
        ready: {type: integer, description: Messages that are ready.}
        leased: {type: integer, description: Messages that a consumer has received but not deleted.}
        oldest_message_age: {type: integer, description: 'Seconds since the oldest ready message was first ready, or 0 if there is none.'}
        limited_until: {type: string, format: date-time, description: 'Only at `max_per_period_per_group` of the queue or its limiter: when the group can deliver again.'}
        pause: {$ref: '#/components/schemas/JobPause'}
    JobPause:
      type: object
      description: The pause that a job has asked for. It is missing if there is none.
      required: [until, job]
      properties:
        until: {type: string, format: date-time, description: The end of the pause.}
        job: {type: string, description: 'The ID of the job, which may have finished since.'}
    WorkerProcesses:
      type: object
      required: [workers, missing_nodes]
      properties:
        workers: {type: array, items: {$ref: '#/components/schemas/WorkerProcess'}}
        missing_nodes: {type: array, items: {$ref: '#/components/schemas/MissingNode'}}
    WorkerProcess:
      type: object
      required: [id, name, nodes, slots, running, since, queues]
      properties:
        id: {type: string, description: Identifies the process. It stays the same when a stream moves.}
        name: {type: string, description: 'The `Worker` of its subscriptions, such as the host and the process ID. It can be empty.'}
        nodes: {type: array, items: {type: string}, description: The nodes that have its streams.}
        slots: {type: integer, description: Jobs that it can run at a time. Slots that its queues share count once.}
        running: {type: integer, description: Slots in use. The number can be two seconds old.}
        since: {type: string, format: date-time, description: The start of its oldest subscription.}
        queues: {type: array, items: {$ref: '#/components/schemas/WorkerQueue'}}
        caller: {type: string, description: 'The name of its user, API key or subject. Only for admins.'}
        release: {type: string, description: 'The release in `name`, such as `v1.2.3` in `host/4711@v1.2.3`. It is missing if there is none.'}
        draining: {$ref: '#/components/schemas/Draining'}
    WorkerQueue:
      type: object
      required: [name, slots, running]
      properties:
        name: {type: string}
        slots: {type: integer, description: Jobs of this queue that the process can run at a time.}
        running: {type: integer, description: Slots that jobs of this queue use.}
        draining: {$ref: '#/components/schemas/Draining'}
    Draining:
      type: boolean
      enum: [true]
      description: |
        The worker takes no more jobs, and still runs some, so `slots` equals `running`. It stays listed for up to three seconds after the last one.
    Workers:
      type: object
      required: [workers, missing_nodes]
      properties:
        workers: {type: array, items: {$ref: '#/components/schemas/Worker'}}
        missing_nodes: {type: array, items: {$ref: '#/components/schemas/MissingNode'}}
    Worker:
      type: object
      required: [id, name, node, slots, running, since]
      properties:
        id: {type: string, description: 'Identifies the subscription, for `after`.'}
        name: {type: string, description: 'The `Worker` of the subscription. It can be empty, and need not be unique.'}
        node: {type: string, description: The node that has its stream.}
        slots: {type: integer, description: Jobs that it can run at a time.}
        running: {type: integer, description: Slots in use.}
        since: {type: string, format: date-time, description: 'The start of the subscription, which is new whenever its stream moves.'}
        caller: {type: string, description: 'The name of its user, API key or subject. Only for admins.'}
        release: {type: string, description: 'The release in `name`, such as `v1.2.3` in `host/4711@v1.2.3`. It is missing if there is none.'}
        draining: {$ref: '#/components/schemas/Draining'}
    Callers:
      type: object
      required: [callers, missing_nodes]
      properties:
        callers: {type: array, items: {$ref: '#/components/schemas/CallerUsage'}}
        missing_nodes: {type: array, items: {$ref: '#/components/schemas/MissingNode'}}
    CallerUsage:
      type: object
      required: [name, requests, received_bytes, rejections, open_polls]
      properties:
        name: {type: string, description: 'The user, API key or subject. `_unknown` stands for all invalid credentials.'}
        api_key_id: {type: string, description: Only for an API key.}
        requests: {type: integer, description: Requests and operations on streams.}
        received_bytes: {type: integer, description: Bytes of request bodies and frames.}
        rejections: {type: integer, description: 'Requests and operations that got an error, and batches with a rejected send.'}
        open_polls: {type: integer, description: 'Long polls, subscriptions, waits and reads in progress.'}
    MissingNode:
      type: object
      description: A node whose workers or callers the list lacks.
      required: [name, reason]
      properties:
        name: {type: string}
        reason: {type: string, enum: [down], description: 'The node does not respond.'}
    Queues:
      type: object
      required: [queues]
      properties:
        queues:
          type: array
          items:
            anyOf: [{$ref: '#/components/schemas/Queue'}, {$ref: '#/components/schemas/QueueDetails'}]
    Queue:
      type: object
      required: [name, message_count, max_length, visibility_timeout]
      properties:
        name: {type: string}
        message_count: {type: integer, description: The number of messages in all states.}
        max_length: {type: integer, description: The maximum number of messages.}
        visibility_timeout: {type: integer, description: Seconds that a consumer has to delete a received message.}
        warning: {$ref: '#/components/schemas/Warning'}
        version: {type: string, description: 'The new version. Only after an update with `if_version`.'}
    QueueDetails:
      type: object
      # openapi_details: begin. Generated from scripts/settings. DO NOT EDIT.
      required:
        [name, message_count,
         max_length, visibility_timeout, max_attempts, retry_delay, max_retry_delay,
         dead_letter_queue, delay, retention, wait_time, max_message_bytes, paused, max_leased,
         max_leased_per_group, max_per_second, max_per_period, max_per_period_per_group,
         rate_period, fifo, deduplication_window, deduplicate_content, deduplicate_per_group,
         keep_finished, max_finished, fresh_attempts, topic, topics, delete_when_idle, tags,
         sqs_attributes, on_dead, limiter, limited_by, interruptible, max_schedules, labels,
         ready, leased, delayed, dead, finished, waiting, oldest_message_age, created, modified,
         bytes, finished_bytes, stalled, held_back, demand, schedules]
      properties:
        name: {type: string}
        message_count: {type: integer, description: The number of messages in all states.}
        max_length:
          type: integer
          description: >-
            The number of messages that the queue holds in all states, including delayed and dead
            ones. A send to a full queue gets `queue_full`. From 1 to 100,000,000.
        visibility_timeout:
          type: integer
          description: >-
            How long a received message is leased. The consumer has this time to delete the message.
            From 0 to 43,200 seconds (12 hours).
        max_attempts:
          type: integer
          description: >-
            A message is dead when this many attempts have failed. An expired lease is a failed
            attempt, too. From 0 to 1,000. The value 0 means no limit, so a message is retried
            forever.
        retry_delay:
          type: integer
          description: >-
            The time between the first failed attempt and the next one. It doubles with each
            attempt, and jitter adds up to 25 %. It applies to attempts that fail with an `Error`.
            From 0 to 86,400 seconds (1 day).
        max_retry_delay:
          type: integer
          description: >-
            The time at which the retry delay stops doubling. Jitter adds up to 25 %. While this
            setting has its default, it rises to `retry_delay` if that is longer. From 0 to 86,400
            seconds (1 day).
        dead_letter_queue:
          type: string
          description: >-
            The queue to which messages move when they die. They are ready there, so its workers run
            them. If that queue is full or missing, or the name is empty, they stay dead in their
            own queue.
        delay:
          type: integer
          description: >-
            The time until a new message without its own delay is ready. It must be shorter than
            `retention`. A message sets its own delay with `DelaySeconds`. From 0 to 900 seconds (15
            minutes).
        retention:
          type: integer
          description: >-
            Messages expire this long after they were sent, even if they are delayed or leased. Dead
            messages stay. A change also applies to existing messages, so an update that would
            delete some needs `delete_up_to`. From 60 to 315,360,000 seconds (10 years). The value 0
            means that messages never expire.
        wait_time:
          type: integer
          description: >-
            How long a receive over HTTP without its own wait time waits for a message. A receive
            sets its own wait time with `WaitTimeSeconds`. From 0 to 20 seconds.
        max_message_bytes:
          type: integer
          description: >-
            The largest size of a new message, counting the body and the attributes. From 1,024 to
            1,048,576 bytes.
        paused:
          type: boolean
          description: >-
            Whether deliveries are stopped. Producers can still send, running jobs continue, and
            messages still expire. Receives return no messages, and all other requests work.
        max_leased:
          type: integer
          description: >-
            The number of messages that all consumers together can lease at a time. At the limit,
            they receive no messages. Lowering the limit ends no lease. From 1 to 1,000,000.
        max_leased_per_group:
          type: integer
          description: >-
            Like `max_leased`, for each group. It does not limit messages without a group. The group
            is the `MessageGroupId`. From 0 to 1,000,000. The value 0 means no limit.
        max_per_second:
          type: integer
          description: >-
            The rate limit: the number of messages that all consumers together get in one second.
            They can all arrive at the same time. From 0 to 1,000,000. The value 0 means no limit.
        max_per_period:
          type: integer
          description: >-
            The number of messages that all consumers together get in any stretch of `rate_period`.
            Retries and returned messages count, too, and all can arrive at the same time. From 0 to
            1,000,000,000. The value 0 means no limit.
        max_per_period_per_group:
          type: integer
          description: >-
            Like `max_per_period`, for each group. A group at its limit blocks no other group. It
            does not limit messages without a group. The group is the `MessageGroupId`. From 0 to
            1,000,000,000. The value 0 means no limit.
        rate_period:
          type: integer
          description: >-
            The sliding window of `max_per_period` and `max_per_period_per_group`. A delivery can
            count up to 2 % longer. The window does not change `max_per_second`. From 1 to 86,400
            seconds (1 day).
        fifo:
          type: boolean
          description: >-
            Whether the messages of each group are delivered in order, one after the other. A
            failing message blocks its group until it is dead. Each message needs a group, and
            cannot have its own priority, delay or start time. The group is the `MessageGroupId`.
            This setting can never change.
        deduplication_window:
          type: integer
          description: >-
            How long a deduplication key is taken after a send, whether or not the job has ended.
            The key is the `MessageDeduplicationId`. From 0 to 604,800 seconds (7 days). The value 0
            means that the key is taken until the job has ended (deleted, expired, moved or dead).
        deduplicate_content:
          type: boolean
          description: >-
            Whether a hash of the body is the deduplication key of messages without one. It needs
            `fifo`. The key is the `MessageDeduplicationId`.
        deduplicate_per_group:
          type: boolean
          description: >-
            Whether each group has its own deduplication keys. It needs `fifo`.
        keep_finished:
          type: integer
          description: >-
            How long a job stays with its result when it is done, cancelled or expired. A job can
            override this with `KeepSeconds`. From 0 to 2,592,000 seconds (30 days). The value 0
            means that the job is deleted immediately and has no result.
        max_finished:
          type: integer
          description: >-
            The number of finished jobs that stay. Above it, the oldest ones are deleted early. From
            1 to 100,000,000.
        fresh_attempts:
          type: boolean
          description: >-
            Whether dead letters that arrive in this queue begin with their first attempt. Otherwise
            their earlier attempts count towards `max_attempts` here. They keep their failures. Set
            it on the dead-letter queue, not on the queue in which they die. The job types of an App
            always give fresh attempts.
        topic:
          type: boolean
          description: >-
            Whether the queue stores nothing, and gives a copy of each message to each queue that
            has it in `topics`. Only `fifo`, `max_message_bytes`, `tags` and the settings for
            deduplication can then differ from their defaults. This setting can never change.
        topics:
          type: array
          items: {type: string}
          description: >-
            Up to 100 existing topics, of whose later messages the queue gets copies. A new
            subscription needs the `receive` permission on its topic. If the caller also has
            `manage` on the topic and the queue is permanent, a new or existing subscription becomes
            blocking: a send to the topic fails while the queue is full. Otherwise a permanent queue
            takes copies up to ten times `max_length`, and misses further messages. An update
            replaces the whole list, and responses have it sorted.
        delete_when_idle:
          type: integer
          description: >-
            Makes the queue temporary: it is deleted with its messages when it has had no consumer
            for this long. From 10 to 604,800 seconds (7 days). The value 0 means that the queue is
            permanent. This setting can never change.
        tags: {$ref: '#/components/schemas/Tags'}
        sqs_attributes: {$ref: '#/components/schemas/SQSAttributes'}
        on_dead:
          type: string
          description: >-
            The queue that gets a new job for each death, with the payload and the group of the dead
            job, and with its ID, queue and error as attributes. The dead job stays, so you can
            still retry it. It cannot be combined with `dead_letter_queue`. An empty name means
            none.
        limiter:
          type: boolean
          description: >-
            Whether the queue stores nothing, and applies its limits to all queues together that
            name it in `limited_by`. Only `max_leased`, `max_leased_per_group`, `max_per_second`,
            `max_per_period`, `max_per_period_per_group`, `rate_period`, `paused` and `tags` can
            then differ from their defaults. This setting can never change.
        limited_by:
          type: string
          description: >-
            The existing limiter whose limits this queue shares with up to 99 others. The queue's
            own limits still apply. Joining needs the `send` permission on the limiter. An empty
            name means none.
        interruptible:
          type: boolean
          description: >-
            Whether a stop interrupts a running job and cancels it. A replacement, the timeout of a
            call and the end of the parent then do the same, and a replacement begins only after the
            old handler has exited. Jobs that have registered a compensation or a commit are not
            interrupted, and their children only by a stop of their own.
        max_schedules:
          type: integer
          description: >-
            The number of customer schedules that the queue can have. Lowering the limit deletes
            none. From 0 to 1,000,000. The value 0 means that the queue takes none.
        labels:
          type: array
          items: {type: string}
          description: >-
            Up to four names of attributes that the queue indexes, so that a search for their values
            reads no other jobs. `group` means the group. Children, follow-up jobs and compensations
            inherit the labels that both queues name, if the value has at most 256 bytes. An update
            replaces the whole list, and the queue then indexes its jobs again in the background.
      # openapi_details: end
        ready: {type: integer, description: Messages that consumers can receive now.}
        leased: {type: integer, description: Messages that a consumer has received but not deleted.}
        delayed: {type: integer, description: Messages whose delay has not passed.}
        dead: {type: integer, description: Messages that have failed and get no more attempts.}
        finished: {type: integer, description: 'Kept jobs that are done, cancelled or expired. They are not in `message_count`.'}
        waiting: {type: integer, description: 'The delayed jobs that wait for a time, a signal or their children.'}
        oldest_message_age:
          type: integer
          description: |
            Seconds since the oldest ready message was first ready, or 0 if there is none. A retry keeps the
            age. It starts again when a message enters a dead-letter queue, and when a return by ID revives
            the message or changes its delay. With very many groups, or more than 100 ready messages that were delayed or
            have a key, the age can come from a sample and be too low.
        created: {type: string, format: date-time}
        modified: {type: string, format: date-time, description: When the settings were last updated.}
        version: {$ref: '#/components/schemas/SettingsVersion'}
        deploy_record:
          type: object
          additionalProperties: {type: string}
          description: |
            What `sync` and `apply` remember of earlier deploys. The tag `fastqueue.state`, and tags that begin with `fastqueue.ended.`,
            `fastqueue.paused` or `fastqueue.setting.`, are stored here. They do not count as tags, and their meaning can change.
        bytes: {type: integer, format: int64, description: 'The size of all jobs, as a quota counts it.'}
        finished_bytes: {type: integer, format: int64, description: The part of `bytes` that finished jobs take.}
        stalled: {type: boolean, description: 'The queue runs one job at a time to its end, because its jobs keep growing at three times its quota.'}
        held_back: {type: integer, format: int64, description: 'Ready jobs that cannot begin yet, because other jobs wait at 1.5 times the quota.'}
        demand: {type: integer, description: 'The leased jobs, and the ready ones that pauses and limits allow to start. Autoscale workers on it.'}
        schedules: {type: integer, description: The number of its customer schedules. They count towards `bytes`.}
        pause: {$ref: '#/components/schemas/JobPause'}
        paused_groups: {type: integer, description: The number of groups that jobs have paused. It is missing if there are none.}
        keyless: {type: boolean, description: 'The queue belongs to an App and has had jobs, but none with a deduplication key. Otherwise it is missing.'}
        self_registered: {type: boolean, description: A self-registered user has created the queue. Otherwise it is missing.}
        refusal: {type: string, description: 'If the caller has no right on `@registered`: the error to report instead of adopting such a queue.'}
        hung:
          type: integer
          description: |
            The leased jobs that have neither reported progress nor saved a step for five minutes, and for three times
            the average run time of the queue. It is missing if there are none, and in a stale read.
        hung_since: {type: string, format: date-time, description: The start or last progress of the job that has hung longest. It comes with `hung`.}
        failing_since:
          type: string
          format: date-time
          description: |
            Since when retries have failed and no job has succeeded. That needs three failed retries, and an open job
            that has had one. It is missing otherwise, and in a stale read.
        blocked_by:
          type: object
          description: |
            The limit for which a job of this queue waits. It is missing if no job waits for room.
            It disappears when that job continues, or two minutes after its last try.
          required: [queue, limit, quota]
          properties:
            queue: {type: string, description: The queue that has no room.}
            limit: {type: string, description: '`max_length`, `max_bytes` of a quota, or `signals` if a job there has too many signals.'}
            quota: {type: string, description: 'The prefix of the quota for `max_bytes`, and otherwise empty.'}
        pending_notices: {type: integer, format: int64, description: 'The notices that wait for the queue `on_dead`, if any wait or were dropped.'}
        dropped_notices: {type: integer, format: int64, description: The notices that were dropped because too many were waiting.}
        needed_by:
          type: object
          description: Counts what needs this queue, including what you cannot see. It is missing if nothing does.
          required: [queues, schedules, sets, tasks, subscribers]
          properties:
            queues:
              type: integer
              description: |
                Queues that have it as `dead_letter_queue` or `on_dead`.
            schedules: {type: integer, description: 'Its schedules, including paused ones.'}
            sets: {type: integer, description: Its sets that have not ended.}
            tasks: {type: integer, description: 'Tasks that move messages to it, or return those of its dead-letter queue.'}
            subscribers: {type: integer, description: Permanent queues that subscribe to this topic.}
            members: {type: integer, description: Queues that have this limiter in `limited_by`.}
        limiter_state: {$ref: '#/components/schemas/LimiterState'}
        published: {type: integer, description: Only for a topic. The messages that it has accepted.}
        unheard: {type: integer, description: Only for a topic. Those of them that found no subscriber.}
        subscribers:
          type: array
          description: Only for a topic, sorted by name. It is missing in lists, and if there are none.
          items:
            type: object
            required: [queue, blocking, temporary]
            properties:
              queue: {type: string}
              blocking: {type: boolean, description: Whether a send to the topic fails if this queue cannot take its copy.}
              temporary: {type: boolean, description: Whether the queue has `delete_when_idle`.}
        blocks_topics:
          type: array
          description: Only for a subscriber. The topics whose sends fail if this queue cannot take its copy.
          items: {type: string}
        missed:
          type: integer
          description: For a subscriber, the messages of its other topics that it could not take. For a topic, the copies that temporary queues could not take.
        long_polls: {type: integer, description: Receives that wait for a message. It is missing with `consistency=stale`.}
        warning: {$ref: '#/components/schemas/Warning'}

    LimiterState:
      type: object
      description: The state of a limiter. Only the limiter itself and its members have it. The limiter's own counters are always 0.
      required: [leased, ready]
      properties:
        leased: {type: integer, description: The leased jobs of all members.}
        ready: {type: integer, description: The ready jobs of all members.}
        limit:
          type: string
          description: |
            For the limiter, the limit that is reached: `queue_paused`, `paused_by_job`, `max_leased` or `rate`. For a member,
            the limit for which its ready jobs wait, or `turn` if other members come first. It is missing if there is none.
        until: {type: string, format: date-time, description: 'When that limit ends, if that is known.'}
        waiting_groups: {type: integer, description: The groups of a member that wait for the limiter. It is missing if there are none.}
        members:
          type: array
          description: The members that you may see, sorted by name. It is missing in lists, and if there are none.
          items: {$ref: '#/components/schemas/LimiterMember'}
    LimiterMember:
      type: object
      description: A queue that has the limiter in `limited_by`.
      required: [queue, leased, ready]
      properties:
        queue: {type: string, description: The name of the queue.}
        leased: {type: integer, description: Its leased jobs.}
        ready: {type: integer, description: Its ready jobs.}
        limit: {type: string, description: 'The limit of the limiter for which its ready jobs wait, if any. It is `member_paused` if the member itself is paused, and `full_target` while it waits for a full queue.'}
        waiting_groups: {type: integer, description: 'Its groups that wait for the limiter, if any.'}

    SendMessage:
      type: object
      required: [Action, MessageBody]
      properties:
        Action: {type: string, enum: [SendMessage]}
        Continues: {$ref: '#/components/schemas/Continues'}
        OverflowOwnQueue: {$ref: '#/components/schemas/OverflowOwnQueue'}
        <<: &messageFields
          MessageBody: {$ref: '#/components/schemas/MessageBody'}
          MessageAttributes: {$ref: '#/components/schemas/MessageAttributes'}
          DelaySeconds: {$ref: '#/components/schemas/DelaySeconds'}
          ReadyAt: {$ref: '#/components/schemas/ReadyAt'}
          Priority: {$ref: '#/components/schemas/Priority'}
          MessageGroupId: {$ref: '#/components/schemas/MessageGroupID'}
          MessageDeduplicationId: {$ref: '#/components/schemas/MessageDeduplicationID'}
          KeepSeconds: {$ref: '#/components/schemas/KeepSeconds'}
          IfExists: {$ref: '#/components/schemas/IfExists'}
          Set: {$ref: '#/components/schemas/SetName'}
    MessageBody:
      type: string
      minLength: 1
      maxLength: 1048576
      description: The content of the message. Body and attributes can have 1 MiB together.
    MessageAttributes:
      type: object
      description: |
        A send can have up to 10 attributes. Each has a name of 1 to 256 bytes and a string or a typed value. A stored message
        can have more, because inherited `labels` and the attributes of a notice count for no limit.
      additionalProperties:
        oneOf:
          - type: string
          - $ref: '#/components/schemas/TypedAttribute'
    DelaySeconds:
      type: integer
      minimum: 0
      maximum: 315360000
      description: |
        Consumers can receive the message only after this time. The maximum is ten years, and the default is the `delay` of the
        queue.
    Continues:
      type: string
      minLength: 1
      maxLength: 80
      description: |
        The queue whose job this message continues, on which you need the right `receive`. The message passes `full`, can fill
        the quota of that queue to five times its `max_bytes`, and another quota or a `max_length` twice. It gets no room in quotas
        if that queue does not exist. On a low disk, it counts as a follow-up job if all messages of the request name the same queue.
    OverflowOwnQueue:
      type: boolean
      description: |
        With `true`, the message can fill the queue in `Continues` to 1,000 times its `max_length`. It has no effect in
        other queues, or on quotas.
    ReadyAt:
      type: string
      format: date-time
      description: |
        Instead of `DelaySeconds`: consumers can receive the message from this time on, or up to a second later. A time in
        the past means at once. Not for FIFO queues.
    Priority:
      type: integer
      minimum: -9
      maximum: 9
      default: 0
      description: Consumers receive messages with a higher priority first. Not for FIFO queues.
    MessageGroupID:
      type: string
      minLength: 1
      maxLength: 128
      pattern: '^[^\x00-\x1f\x7f]+$'
      description: |
        The customer, order or import that the message belongs to. Consumers receive messages of all groups in turn. In a FIFO
        queue, each message needs a group, and consumers receive each group in order. Up to 128 bytes of printable UTF-8.
    MessageDeduplicationID:
      type: string
      minLength: 1
      maxLength: 128
      pattern: '^[^\x00-\x1f\x7f]+$'
      description: |
        Names the job. While the name is taken, another send with the same name stores nothing and returns the first message.
        Up to 128 bytes of printable UTF-8.
    IfExists:
      type: string
      enum: [ignore, replace, update, once, signal]
      description: |
        What the send does if a ready, delayed or leased job has its `MessageDeduplicationId`, whatever the deduplication window.
        `ignore` stores nothing. `replace` cancels the older job, or waits for the end of its lease. `update` does the same, but
        the new job is ready when the older one would have been. FIFO queues take neither of these two.
        `once` also stores nothing if a dead or done job has the key, or a stopped job that was sent with `once`.
        `signal` gives the body to the open or dead job as its signal `message`.
    KeepSeconds:
      type: integer
      minimum: 0
      maximum: 2592000
      description: |
        Seconds for which the job stays with its result when it is finished, up to 30 days. You can wait only for a job that is
        kept. The default is `keep_finished` of the queue.
    SetName:
      type: string
      pattern: '^[A-Za-z0-9_-][A-Za-z0-9._-]{0,79}$'
      description: The name of a set, with the same characters as that of a queue.
    Result:
      type: string
      maxLength: 262144
      description: |
        What the job has returned, in up to 256 KiB of UTF-8. Only with `ReceiptHandle`. It is dropped unless
        the job is kept or a child.
        The results of a batch can have 1 MiB together.
    Progress:
      type: string
      maxLength: 1024
      description: |
        A text of up to 1 KiB that `PeekMessage` shows until the job ends or is returned without a wait.
        Without it, the previous text stays. Each report is a write, so send at most one a second.
    Output:
      type: object
      additionalProperties: false
      required: [Offset]
      description: |
        Text for the job's live output. Only with `ReceiptHandle`. The node skips the bytes that it already has, and counts a gap as
        missing, so a repeat is harmless. If the receipt is the latest one, the text is added even if the rest of the write is rejected.
        A job keeps its newest 1 MiB. From half of a quota's `max_bytes`, and while the disks are low, new text counts as missing.
        The entries of a batch can have 1 MiB together.
      properties:
        Offset: {type: integer, minimum: 0, description: 'The bytes of UTF-8 that this delivery has produced before `Text`, including dropped ones.'}
        Text: {type: string, maxLength: 262144, description: Up to 256 KiB.}
    TypedAttribute:
      type: object
      additionalProperties: false
      required: [DataType]
      properties:
        DataType:
          type: string
          minLength: 1
          maxLength: 256
          pattern: '^(String|Number|Binary)(\..*)?$'
          description: '`String`, `Number` or `Binary`, with an optional label such as `Number.int`.'
        StringValue: {type: string, description: The value of a `String` or `Number` attribute.}
        BinaryValue: {type: string, format: byte, description: The value of a `Binary` attribute in Base64.}
    SentMessage:
      type: object
      required: [MessageId, status]
      properties:
        MessageId: {type: string, description: The ID of the message. It never changes.}
        status: {type: string, enum: [sent]}
        Duplicate: {type: boolean, enum: [true], description: 'The `MessageDeduplicationId` was taken, and this is the first message.'}
        warning: {$ref: '#/components/schemas/Warning'}

    ReceiveMessage:
      type: object
      required: [Action]
      properties:
        Action: {type: string, enum: [ReceiveMessage]}
        MaxNumberOfMessages: {type: integer, minimum: 1, maximum: 1000, default: 1}
        VisibilityTimeout:
          type: integer
          minimum: 0
          maximum: 43200
          description: Seconds that you have to delete the messages. The default is the setting of the queue.
        WaitTimeSeconds:
          type: integer
          minimum: 0
          maximum: 20
          description: |
            How long to wait for a message if the queue has none (long poll). The default is the `wait_time` of the queue.
        Worker: {type: string, maxLength: 128, description: 'The name of the worker, which failures show.'}
        SystemAttributeNames:
          type: array
          maxItems: 13
          description: The system attributes to return with each message.
          items:
            type: string
            enum: [All, ApproximateReceiveCount, ApproximateFirstReceiveTimestamp, SentTimestamp, DeadLetterQueueSource,
              MessageGroupId, MessageDeduplicationId, Priority, SequenceNumber, SenderId, KeepSeconds, Set, Claimed]
        DeleteReceiptHandles:
          type: array
          maxItems: 1000
          description: Messages to delete first. This saves a separate request.
          items: {type: string}
        History: {type: boolean, description: 'With `true`, each message has `LastAttempt` and `Failures`, if they apply.'}
    ReceivedMessages:
      type: object
      required: [Messages]
      properties:
        Messages:
          type: array
          description: |
            The received messages, at most 1 MiB. The list is empty if no message is ready. If your client
            disconnects before the response, the messages return immediately. They also return if half of
            their lease is over before the node can respond, unless it is their last attempt. The node then
            receives again, or responds with 503. If the request has already deleted messages, the node
            confirms those deletes with an empty list instead of the 503.
          items: {$ref: '#/components/schemas/Message'}
        MaxAttempts:
          type: integer
          description: |
            Only with `History` and messages: `max_attempts` of the queue.
        DeleteResults:
          type: array
          description: One result for each of the `DeleteReceiptHandles`, in the same order.
          items: {$ref: '#/components/schemas/DeleteResult'}
        warning: {$ref: '#/components/schemas/Warning'}
        Rollbacks:
          type: boolean
          enum: [true]
          description: 'Only with `FastQueue-Features: tries, rollbacks` and messages.'
        Level:
          type: integer
          minimum: 7
          description: |
            Only with `FastQueue-Features: tries, level` and messages: the level of the cluster at the time of the delivery.
            If it is missing, an upgrade is unfinished, and the worker must not begin a step, a wait or a call.
    Message:
      type: object
      required: [MessageId, Body, Attributes, ReceiptHandle]
      properties:
        MessageId: {type: string}
        Body: {type: string}
        Attributes: {$ref: '#/components/schemas/MessageAttributes'}
        ReceiptHandle: {type: string, description: Use it to delete the message or to extend its lease.}
        SystemAttributes:
          type: object
          description: |
            The requested system attributes. Times are in milliseconds since 1970. Only kept jobs and children
            have `KeepSeconds`. `SenderId` is the ID of the user or API key that sent the message.
            `Claimed` means that a job without a deduplication key needs no `Claim`.
          additionalProperties: {type: string}
        Steps: {$ref: '#/components/schemas/Steps'}
        Topic: {type: string, description: 'The topic from which the message is a copy, if any.'}
        LastAttempt: {type: boolean, enum: [true], description: Only with `History`. The message dies if this attempt fails.}
        Failures:
          type: array
          description: Only with `History`. The last 10 failed attempts, from oldest to newest.
          items: {$ref: '#/components/schemas/Failure'}
        Tries: {type: array, items: {$ref: '#/components/schemas/Try'}, description: The counters of the steps that are not saved yet.}
        Uncounted: {type: boolean, enum: [true], description: One of the current attempts has failed in a worker that counts no tries.}
        Restarts: {type: integer, description: 'Only with `Rollbacks`: how often the job has restarted, unless that is 0.'}
        Compensates: {$ref: '#/components/schemas/Compensated'}
        Planned: {$ref: '#/components/schemas/Planned'}
    DeleteResult:
      type: object
      required: [ReceiptHandle, Deleted]
      properties:
        ReceiptHandle: {type: string}
        Deleted: {type: boolean, description: Whether the delete has succeeded.}
        Code: {type: string, description: The error code if the message was not deleted.}
        Message: {type: string, description: Why the message was not deleted.}

    DeleteMessage:
      type: object
      required: [Action]
      description: 'With `ReceiptHandle`, `MessageId` has no effect.'
      oneOf:
        - anyOf: [{required: [ReceiptHandle]}, {required: [MessageId]}]
        - required: [MessageDeduplicationId]
        - required: [Filter]
      properties:
        Action: {type: string, enum: [DeleteMessage]}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        MessageId: {$ref: '#/components/schemas/MessageID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        Ended: {$ref: '#/components/schemas/Ended'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        Result: {$ref: '#/components/schemas/Result'}
        Filter: {$ref: '#/components/schemas/MessageFilter'}
        PerSecond: {$ref: '#/components/schemas/TaskRate'}
        MaxNumberOfMessages: {$ref: '#/components/schemas/TaskMaximum'}
        Send:
          type: array
          maxItems: 500
          description: Follow-up jobs, with 1 MiB in all. The message is deleted and all of them are sent, or nothing changes.
          items: {$ref: '#/components/schemas/FollowUp'}
        Overflow: {type: boolean, description: 'With `true`, the follow-up jobs may fill a queue to twice its `max_length`.'}
        Force:
          type: boolean
          description: |
            Also cancels a job that holds compensations or is in its commit, and drops the compensations. It needs `manage`, and has
            no effect with `ReceiptHandle`.
        KeepSignals:
          type: boolean
          description: |
            The sends that the cancelled job has got as signals and not read start a successor. It cannot be combined with `Send`,
            and has no effect with `ReceiptHandle`.
        Output: {$ref: '#/components/schemas/Output'}
        UnreadSignals:
          type: array
          maxItems: 1000
          description: |
            The positions in `Steps`, counted from 1, of the signals that no wait has taken. A follow-up job with the queue and the key of
            this job gets them, and those that have come since the delivery. Otherwise a warning names them.
          items: {type: integer}
    FollowUp:
      type: object
      additionalProperties: false
      required: [Queue, MessageBody]
      properties:
        Queue: {$ref: '#/components/schemas/QueueName'}
        <<: *messageFields
    DeletedMessage:
      type: object
      required: [message]
      properties:
        message: {type: string, description: What was done.}
        Sent:
          type: array
          description: One result for each element of `Send`, in the same order.
          items: {$ref: '#/components/schemas/SentMessage'}
        warning: {$ref: '#/components/schemas/Warning'}
        Warnings: {$ref: '#/components/schemas/JobWarnings'}
        Interrupt: {$ref: '#/components/schemas/Interrupt'}
    Interrupt:
      type: boolean
      enum: [true]
      description: |
        Only after a change of the visibility, in an `interruptible` queue. The job is stopped or replaced, and you still have its lease.
        End its work, and renew the lease until then. Then return it with `Stopped`, or delete it if it has succeeded anyway.
    TaskRate:
      type: integer
      minimum: 0
      maximum: 1000000
      description: |
        With a `Filter`: the number of messages in each second. The default is 0, which is no limit.
    TaskMaximum:
      type: integer
      minimum: 1
      maximum: 100000000
      description: |
        With a `Filter`: the number of messages, beginning with the oldest ones. By default, the task covers all.
    MessageID:
      type: string
      description: |
        The ID of a message in any state, instead of a `ReceiptHandle`. You can leave out its leading zeros.
    KeyOfMessage:
      type: string
      pattern: '^[^\x00-\x1f\x7f]{0,128}$'
      description: |
        The `MessageDeduplicationId` of a message, instead of its `MessageId`. It names the message that has taken the key, or else
        the newest ready, delayed or leased one with it.
    Ended:
      type: boolean
      description: |
        With `true`, the `MessageDeduplicationId` also finds a dead or kept job. A delete then needs the right `manage`.
        A delete also takes it with a `MessageId`. It erases a finished job for good.
    IfVersion:
      type: string
      description: |
        The `Version` that a peek has shown. If the job has moved on since, nothing changes, and the request fails with `job_changed`.
        A stop or a signal ignores new steps of the same attempt, unless one is a commit. Only with an ID or a key.
        The version changes with the state of the job, with each attempt, edit, saved step, signal, stop and rerun, and when a commit
        begins. For a `Filter`, set `SinceBefore` to the time at which you looked.
    OnlyFailed:
      type: boolean
      description: |
        Makes the return a retry, which takes only a dead job, a dead letter that neither runs nor waits, or a job in its retry delay.
        It fails with `wrong_state` for any other job, and a `Filter` selects no other. Not with `ReceiptHandle`.
        Without it, a return also starts a scheduled job, ends a wait, and takes a job from its worker.
    ForcedRetry:
      type: boolean
      description: |
        Retries a dead job although that may repeat or undo work. Without it, the retry fails with `key_taken` if another job with the
        same `MessageDeduplicationId` and an `IfExists` is open, if a newer one is done, or if a newer one with `replace` or `update` is dead.
        A `Filter` then skips the job. Not with `ReceiptHandle` or `Dead`.
    GroupOfKey:
      type: string
      pattern: '^[^\x00-\x1f\x7f]{0,128}$'
      description: |
        Only with `MessageDeduplicationId`, if each group of the queue has its own deduplication IDs.
    ReceiptHandle:
      type: string
      minLength: 1
      description: |
        The receipt handle from the latest receive of the message. It works after the visibility timeout, too, until
        another consumer receives the message. In a FIFO queue, it expires with the lease.
    ChangeMessageVisibility:
      type: object
      additionalProperties: false
      required: [Action, ReceiptHandle, VisibilityTimeout]
      properties:
        Action: {type: string, enum: [ChangeMessageVisibility]}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        VisibilityTimeout: {$ref: '#/components/schemas/VisibilityTimeout'}
        Progress: {$ref: '#/components/schemas/Progress'}
        Step: {$ref: '#/components/schemas/SavedStep'}
        Try: {$ref: '#/components/schemas/NewTry'}
        Pause: {$ref: '#/components/schemas/PauseRequest'}
        Output: {$ref: '#/components/schemas/Output'}
        Send: {$ref: '#/components/schemas/SendsOfRun'}
    VisibilityTimeout:
      type: integer
      minimum: 0
      maximum: 43200
      description: The lease expires after this many seconds from now. With 0, it expires at once.

    ReturnMessage:
      type: object
      additionalProperties: false
      required: [Action]
      oneOf: [{required: [ReceiptHandle]}, {required: [MessageId]}, {required: [MessageDeduplicationId]}, {required: [Filter]}]
      description: |
        By its `MessageId`, a message returns from every state and gets all its attempts again. This ends its lease.
      properties:
        Action: {type: string, enum: [ReturnMessage]}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        MessageId: {$ref: '#/components/schemas/MessageID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        Ended: {$ref: '#/components/schemas/Ended'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        OnlyFailed: {$ref: '#/components/schemas/OnlyFailed'}
        Force: {$ref: '#/components/schemas/ForcedRetry'}
        Error: {$ref: '#/components/schemas/FailureReason'}
        DelaySeconds: {$ref: '#/components/schemas/ReturnDelay'}
        Dead: {$ref: '#/components/schemas/Dead'}
        Queue: {$ref: '#/components/schemas/TargetQueue'}
        Wait: {$ref: '#/components/schemas/Wait'}
        FailedStep: {$ref: '#/components/schemas/FailedStep'}
        FailedSignal: {$ref: '#/components/schemas/FailedSignal'}
        NotBegun: {$ref: '#/components/schemas/NotBegun'}
        Pause: {$ref: '#/components/schemas/PauseRequest'}
        Output: {$ref: '#/components/schemas/Output'}
        Filter: {$ref: '#/components/schemas/MessageFilter'}
        PerSecond: {$ref: '#/components/schemas/TaskRate'}
        MaxNumberOfMessages: {$ref: '#/components/schemas/TaskMaximum'}
        Redo: {$ref: '#/components/schemas/Redo'}
        Restart: {$ref: '#/components/schemas/Restart'}
        Stopped: {$ref: '#/components/schemas/Stopped'}
        Claim: {$ref: '#/components/schemas/Claim'}
        RollBack: {$ref: '#/components/schemas/FailureRollsBack'}
        Technical: {$ref: '#/components/schemas/TechnicalDeath'}
        UnreadSignals: {$ref: '#/components/schemas/UnreadOfFailure'}
        RedoCalls: {$ref: '#/components/schemas/RedoCalls'}
        KeepSignals: {$ref: '#/components/schemas/RetryKeepsSignals'}
        MessageBody: {$ref: '#/components/schemas/CorrectedBody'}
        Rerun: {$ref: '#/components/schemas/Rerun'}
    FailureReason:
      type: string
      maxLength: 4096
      description: |
        Why the attempt failed. FastQueue stores the first 4,096 bytes, with U+FFFD for half a character. The text before the first colon should be the same for all
        failures of a kind. Without `Error`, the attempt does not count. Only with `ReceiptHandle`.
    ReturnDelay:
      type: integer
      minimum: 0
      maximum: 315360000
      description: |
        Seconds until the message is ready again. The default is 0, or the retry delay of the queue after an `Error`.
    Dead:
      type: boolean
      description: With `true`, the message is dead. Do not combine it with `DelaySeconds` or `Queue`.
    TargetQueue:
      type: string
      pattern: '^([A-Za-z0-9_-][A-Za-z0-9._-]{0,79})?$'
      description: |
        Move the message to this queue. It keeps its ID and its failures. Without `Queue`, a message from a dead-letter
        queue goes back if you name it by its `MessageId`.
    ReturnedMessage:
      type: object
      required: [State]
      properties:
        State: {$ref: '#/components/schemas/ReturnedState'}
        Until: {type: string, format: date-time, description: 'The end of the delay, if the message is delayed.'}
        Queue: {type: string, description: 'The queue in which the message is now, if it has moved.'}
        MessageId: {type: string, description: 'With `Rerun`, the ID of the new job, to which `State` belongs.'}
        Warnings: {$ref: '#/components/schemas/JobWarnings'}
    ReturnedState:
      type: string
      enum: [ready, delayed, leased, dead, cancelled, expired]
      description: |
        `dead` means that the message gets no more attempts, and `cancelled` that it was stopped, rolled back or replaced.
        After a repeated move, the message can also be `leased`. It is `expired` if its retention ended during its lease.

    SendMessageBatch:
      type: object
      additionalProperties: false
      required: [Action, Entries]
      properties:
        Action: {type: string, enum: [SendMessageBatch]}
        Entries:
          type: array
          minItems: 1
          maxItems: 1000
          description: The messages, at most 1 MiB together. FastQueue stores them in this order.
          items: {$ref: '#/components/schemas/SendEntry'}
    SendEntry:
      type: object
      additionalProperties: false
      required: [Id, MessageBody]
      properties:
        Id: {$ref: '#/components/schemas/EntryID'}
        Continues: {$ref: '#/components/schemas/Continues'}
        OverflowOwnQueue: {$ref: '#/components/schemas/OverflowOwnQueue'}
        <<: *messageFields
    EntryID:
      type: string
      minLength: 1
      maxLength: 80
      pattern: '^[A-Za-z0-9_-]+$'
      description: Identifies the entry in the response. Each entry of a batch needs a different ID.
    DeleteMessageBatch:
      type: object
      additionalProperties: false
      required: [Action, Entries]
      properties:
        Action: {type: string, enum: [DeleteMessageBatch]}
        Entries: {type: array, minItems: 1, maxItems: 1000, items: {$ref: '#/components/schemas/DeleteEntry'}}
    DeleteEntry:
      type: object
      additionalProperties: false
      required: [Id]
      oneOf: [{required: [ReceiptHandle]}, {required: [MessageId]}, {required: [MessageDeduplicationId]}]
      properties:
        Id: {$ref: '#/components/schemas/EntryID'}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        MessageId: {$ref: '#/components/schemas/MessageID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        Ended: {$ref: '#/components/schemas/Ended'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        Result: {$ref: '#/components/schemas/Result'}
    ChangeMessageVisibilityBatch:
      type: object
      additionalProperties: false
      required: [Action, Entries]
      properties:
        Action: {type: string, enum: [ChangeMessageVisibilityBatch]}
        Entries: {type: array, minItems: 1, maxItems: 1000, items: {$ref: '#/components/schemas/VisibilityEntry'}}
    VisibilityEntry:
      type: object
      additionalProperties: false
      required: [Id, ReceiptHandle, VisibilityTimeout]
      properties:
        Id: {$ref: '#/components/schemas/EntryID'}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        VisibilityTimeout: {$ref: '#/components/schemas/VisibilityTimeout'}
        Progress: {$ref: '#/components/schemas/Progress'}
        Step: {$ref: '#/components/schemas/SavedStep'}
        Try: {$ref: '#/components/schemas/NewTry'}
        Pause: {$ref: '#/components/schemas/PauseRequest'}
        Output: {$ref: '#/components/schemas/Output'}
        Send: {$ref: '#/components/schemas/SendsOfRun'}
    ReturnMessageBatch:
      type: object
      additionalProperties: false
      required: [Action, Entries]
      properties:
        Action: {type: string, enum: [ReturnMessageBatch]}
        Entries:
          type: array
          minItems: 1
          maxItems: 1000
          description: The messages to return. Their errors can have 1 MiB together.
          items: {$ref: '#/components/schemas/ReturnEntry'}
    ReturnEntry:
      type: object
      additionalProperties: false
      required: [Id]
      oneOf: [{required: [ReceiptHandle]}, {required: [MessageId]}, {required: [MessageDeduplicationId]}]
      properties:
        Id: {$ref: '#/components/schemas/EntryID'}
        ReceiptHandle: {$ref: '#/components/schemas/ReceiptHandle'}
        MessageId: {$ref: '#/components/schemas/MessageID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        Ended: {$ref: '#/components/schemas/Ended'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        OnlyFailed: {$ref: '#/components/schemas/OnlyFailed'}
        Force: {$ref: '#/components/schemas/ForcedRetry'}
        Error: {$ref: '#/components/schemas/FailureReason'}
        DelaySeconds: {$ref: '#/components/schemas/ReturnDelay'}
        Dead: {$ref: '#/components/schemas/Dead'}
        Queue: {$ref: '#/components/schemas/TargetQueue'}
        Wait: {$ref: '#/components/schemas/Wait'}
        FailedStep: {$ref: '#/components/schemas/FailedStep'}
        FailedSignal: {$ref: '#/components/schemas/FailedSignal'}
        NotBegun: {$ref: '#/components/schemas/NotBegun'}
        Pause: {$ref: '#/components/schemas/PauseRequest'}
        Output: {$ref: '#/components/schemas/Output'}
        Redo: {$ref: '#/components/schemas/Redo'}
        Restart: {$ref: '#/components/schemas/Restart'}
        Stopped: {$ref: '#/components/schemas/Stopped'}
        Claim: {$ref: '#/components/schemas/Claim'}
        RollBack: {$ref: '#/components/schemas/FailureRollsBack'}
        Technical: {$ref: '#/components/schemas/TechnicalDeath'}
        UnreadSignals: {$ref: '#/components/schemas/UnreadOfFailure'}
        RedoCalls: {$ref: '#/components/schemas/RedoCalls'}
        KeepSignals: {$ref: '#/components/schemas/RetryKeepsSignals'}
        MessageBody: {$ref: '#/components/schemas/CorrectedBody'}
        Rerun: {$ref: '#/components/schemas/Rerun'}
    PeekMessage:
      type: object
      additionalProperties: false
      required: [Action]
      oneOf: [{required: [Filter]}, {required: [MessageId]}, {required: [MessageDeduplicationId]}]
      properties:
        Action: {type: string, enum: [PeekMessage]}
        Filter: {$ref: '#/components/schemas/MessageFilter'}
        MessageId: {type: string, description: The ID of the only message to return.}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        Ended: {$ref: '#/components/schemas/Ended'}
        WaitTimeSeconds:
          type: integer
          description: |
            For one message, from 0 to 20: how long to wait until the job is finished or dead. The response then has the job in
            its current state. The job must be kept. If it has not ended, ask again with its `MessageId`, because a deduplication
            key can name a newer job by then.
        WaitFor:
          type: string
          description: |
            For one message: `end`, which is the default, or `key` to wait until a message has the `MessageDeduplicationId`.
            With `end`, a missing job gets `message_not_found` immediately.
        OutputAfter:
          type: integer
          description: |
            For one job: returns only its output after this position. Begin with 0, and continue with the `End` of the last chunk until
            `OutputEnded`. It needs the same permissions as the result. With `WaitTimeSeconds`, the response also comes as soon as there is such output.
        MaxNumberOfMessages: {type: integer, minimum: 1, maximum: 1000, default: 100}
        After: {type: string, description: The `Next` of the previous response.}
        Explain: {type: boolean, description: 'For one message, without a wait: adds `Why` if it is ready or delayed. That costs more than a plain peek, so do not poll with it.'}
    SampleMessages:
      type: object
      additionalProperties: false
      required: [Action]
      properties:
        Action: {type: string, enum: [SampleMessages]}
        Size:
          type: integer
          minimum: 1
          maximum: 2147483647
          default: 100
          description: |
            How many waiting jobs to name, and how many other open jobs with steps. The sample grows beyond that to
            include one job for each combination of a wait and a number of records.
        After: {type: string, description: The `Next` of the previous response.}
    MessageFilter:
      type: object
      additionalProperties: false
      minProperties: 1
      description: 'Conditions that a message must meet. `{"State": "any"}` selects all messages that are not finished.'
      properties:
        State:
          type: string
          enum: [ready, delayed, leased, dead, done, cancelled, expired, finished, open, any]
          description: |
            `finished` is `done`, `cancelled` or `expired`, and `open` is every other state. Finished jobs can be returned only with `Rerun`.
            With `any` or without a state, they match only in `GET /v1/jobs`.
        MessageGroupId: {type: string, minLength: 1, description: The group of the message.}
        Worker: {type: string, minLength: 1, description: The worker that received the message last.}
        Error:
          type: string
          minLength: 1
          description: |
            The beginning of the newest error. A whole short name also matches after the class of an
            exception. Peeks, and returns without `Dead`, also match the outermost exception, which is the
            last line that begins with `raised as`, `in AggregateError` or `in SuppressedError`. They also
            match the error of a failed step or child job, after `has failed:`.
        ErrorPattern:
          type: string
          minLength: 1
          description: |
            The whole newest error, without its stack trace, and with `*` for each number, ID and quoted value, such as
            `order *: no field "*"`. The console groups dead jobs by this pattern, and shows it in their filter.
        Attributes: {$ref: '#/components/schemas/MessageAttributes'}
        Text: {type: string, minLength: 1, description: 'A part of the body, with the same upper and lower case. In a JSON body, it also matches after the escapes are decoded.'}
        MinAttempts: {type: integer, minimum: 1, maximum: 2147483647, description: 'The message has had at least this many attempts.'}
        SentBefore: {type: string, format: date-time, description: 'The message was sent before this time.'}
        SentAfter: {type: string, format: date-time, description: Includes this time.}
        Set:
          type: string
          minLength: 1
          description: |
            The set that the job has joined. If no set has the name, the members of deleted sets with that
            name match.
        WaitName: {type: string, minLength: 1, description: 'The name of the sleep, signal or call for which the job waits.'}
        SinceBefore:
          type: string
          format: date-time
          description: The message has entered its state before this time, as `Since` shows. A delete also skips a job that has got a signal since.
        SinceAfter: {type: string, format: date-time, description: The message has entered its state at this time or later.}
        MoreTexts: {type: array, items: {type: string, minLength: 1}, description: 'With `Text`, further parts that the body must also have.'}
    StartedTask:
      type: object
      required: [TaskId]
      properties:
        TaskId: {type: string}
        warning: {$ref: '#/components/schemas/Warning'}
    AuditRecords:
      type: object
      required: [records]
      properties:
        records: {type: array, items: {$ref: '#/components/schemas/AuditRecord'}}
    AuditRecord:
      type: object
      required: [id, time, by, action, target, count]
      properties:
        id: {type: string}
        time: {type: string, format: date-time, description: The time of the first request.}
        by:
          type: string
          description: The name of the user or API key. Empty if the cluster itself or the local secret of a node did it.
        api_key_id: {type: string, description: 'The ID of the API key. It is missing for users.'}
        action: {type: string, description: 'What the request does, such as `purge`.'}
        target: {type: string, description: 'The name of the queue, user, API key or node.'}
        target_api_key_id: {type: string, description: 'The ID of the API key that the request has created, changed or revoked.'}
        changes:
          type: array
          items: {type: string}
          description: |
            What the request has changed, such as `max_length=100`, `granted=send orders` or `revoked=admin`. A switch of a queue is 0 or 1.
            Lists, messages and secrets have only their names.
        message_ids:
          type: array
          items: {type: string}
          description: The first 100 messages that the requests have changed by their IDs.
        messages: {type: integer, format: int64, minimum: 1, description: The number of messages that were deleted or returned.}
        error: {type: string, description: The code of the error if the request was rejected.}
        count: {type: integer, minimum: 1, description: 'Equal requests within a minute share a record, but successful ones only if no other record is between them.'}
        from: {type: string, description: The address of the client.}
        request_id: {type: string, description: The `X-Request-Id` of the first request.}

    Tasks:
      type: object
      required: [tasks]
      properties:
        tasks: {type: array, items: {$ref: '#/components/schemas/Task'}}
    Task:
      type: object
      required: [id, queue, action, status, per_second, total, done, skipped, filter, created, created_by, ended]
      properties:
        id: {type: string}
        queue: {type: string}
        action: {type: string, enum: [return, rerun, stop, delete]}
        status: {type: string, enum: [running, paused, done, cancelled]}
        per_second: {type: integer, description: 'The number of messages in each second, or 0 for no limit.'}
        total: {type: integer, format: int64, description: The number of messages that matched when the task began.}
        done: {type: integer, format: int64, description: 'The number of messages that it has returned, stopped or deleted.'}
        skipped:
          type: integer
          format: int64
          description: |
            The number of messages that were deleted, stopped matching the filter, lost their key or could not move before their turn.
            A stop with `BeforeCommit` also skips jobs whose commit has begun.
        filter: {$ref: '#/components/schemas/MessageFilter'}
        created: {type: string, format: date-time}
        created_by: {type: string, description: The user who started the task.}
        ended: {type: string, format: date-time, nullable: true}
        error: {type: string, description: 'Why the cluster has cancelled the task, for example because its `Queue` was deleted.'}
        first_warning: {type: string, description: The first warning about one of its messages.}
        warned: {type: integer, format: int64, description: The number of messages with a warning.}
    TaskChange:
      type: object
      additionalProperties: false
      properties:
        paused: {type: boolean}
        per_second: {type: integer, minimum: 0, maximum: 1000000, description: 0 means no limit.}
    Peeked:
      description: The second form is for `OutputAfter`.
      oneOf: [{$ref: '#/components/schemas/PeekedMessages'}, {$ref: '#/components/schemas/PeekedOutput'}]
    PeekedMessages:
      type: object
      required: [Messages]
      properties:
        Messages:
          type: array
          description: |
            At most 1 MiB of messages. Dead messages come first, from newest to oldest. Then come leased and delayed ones
            by the end of the lease or delay, and ready ones in the order of delivery. Finished jobs come from newest to oldest.
          items: {$ref: '#/components/schemas/PeekedMessage'}
        Next:
          type: string
          description: |
            There may be more messages. Send this as `After` to get them. A request examines up to 10,000 messages, so
            `Messages` can be empty. A message that changes its state between two pages changes its place in this order.
            To list each job of a busy queue exactly once, use `GET /v1/jobs` with `queue`.
    PeekedOutput:
      type: object
      required: [Messages]
      properties:
        Messages: {type: array, minItems: 1, maxItems: 1, items: {$ref: '#/components/schemas/JobOutput'}}
    JobOutput:
      type: object
      required: [MessageId, State, Output]
      properties:
        MessageId: {type: string}
        State: {type: string, enum: [ready, delayed, leased, dead, done, cancelled, expired]}
        Queue: {type: string, description: 'Where the job is now, if it has moved. Read what it writes in a dead-letter queue through that queue.'}
        Output: {type: array, description: About 256 KiB at most., items: {$ref: '#/components/schemas/OutputChunk'}}
        OutputEnded: {type: boolean, description: 'The job is finished or dead, and nothing follows these chunks.'}
    OutputChunk:
      type: object
      required: [Attempt, Missing, Text, End]
      properties:
        Attempt: {type: integer, description: 'Begins at 1, rises after each run that has failed or was cut off, and never falls.'}
        Missing: {type: integer, description: The bytes that were lost before `Text`.}
        Text: {type: string, description: It can be empty if `Missing` is not 0.}
        End: {type: integer, description: The `OutputAfter` for what follows.}
    SampledMessages:
      type: object
      required: [MessageIds, Waiting, Others, Dead]
      properties:
        MessageIds: {type: array, items: {type: string}, description: The jobs that this response adds to the sample.}
        Waiting: {type: integer, description: 'The waiting jobs that this request and the earlier ones have seen.'}
        Others: {type: integer, description: 'Likewise, the other open jobs with steps.'}
        Dead: {type: integer, description: 'Likewise, the dead jobs with steps, which are never in the sample.'}
        Next: {type: string, description: 'There are more jobs. Send this as `After` to continue, even if the sample is full.'}
    FoundJobs:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, description: Each job has its `Queue`., items: {$ref: '#/components/schemas/PeekedMessage'}}
        next:
          type: string
          description: |
            The search is not complete, even if `jobs` is empty. Send this as `after`. A request returns about 1 MiB, and scans
            about 250,000 small jobs. For a key or an ID, it examines up to 10,000 queues.
    Erasure:
      type: object
      additionalProperties: false
      required: [group]
      properties:
        group: {type: string, minLength: 1, description: The `MessageGroupId` of the jobs and schedules.}
        prefix: {type: string, minLength: 1, description: Erases only in the queues whose names begin with this text.}
        after: {type: string, description: The `next` of the previous response.}
    Erased:
      type: object
      required: [jobs, schedules, kept]
      properties:
        jobs: {type: integer, description: The number of deleted jobs.}
        schedules: {type: integer, description: The number of deleted customer schedules.}
        kept:
          type: array
          description: |
            What the erasure must not delete: unfinished compensations, jobs that hold compensations or are in their commit, and their
            children. It also lists ordinary schedules, sets and waiting `on_dead` notices with the group, and what you lack the permission for.
          items: {$ref: '#/components/schemas/NotErased'}
        next: {type: string, description: The erasure is not finished. Send this as `after`.}
    NotErased:
      type: object
      required: [queue, reason]
      properties:
        queue: {type: string, description: The queue that has it.}
        id: {type: string, description: 'The ID of the job, or the name of the schedule or set. It is missing if the reason is about the queue.'}
        reason: {type: string, description: 'Why it was kept, and what you can do.'}
    CountedJobs:
      type: object
      required: [counts]
      properties:
        counts:
          type: object
          description: The jobs of this page by queue and state, without zeros.
          additionalProperties: {type: object, additionalProperties: {type: integer}}
        next: {type: string, description: The count is not complete. Send this as `after`.}
        more: {type: boolean, description: 'The count has stopped at 10,000 jobs in all pages together, and there may be more.'}
    PeekedMessage:
      type: object
      required: [MessageId, Body, Attributes, State, Since, Attempts, Priority, Failures]
      properties:
        MessageId: {type: string}
        Body: {type: string}
        Attributes: {$ref: '#/components/schemas/MessageAttributes'}
        State: {type: string, enum: [ready, delayed, leased, dead, done, cancelled, expired]}
        Version: {type: string, description: 'An opaque text for `IfVersion`. It is missing for a job that has died into another queue.'}
        Since: {type: string, format: date-time, description: When the message entered its state.}
        Until: {type: string, format: date-time, description: 'When the lease or the delay expires, or a finished job is deleted.'}
        Worker: {type: string, description: 'The worker that holds the lease or has finished the job, if it has given its name.'}
        Renewed: {type: string, format: date-time, description: 'When the lease was last extended.'}
        Sent:
          type: string
          format: date-time
          description: |
            It is missing only if a kept job has died and is no longer in the dead-letter queue that `Queue` names. `Body` and
            `Attributes` are then empty.
        Attempts: {type: integer, description: 'Without those that were returned without an error.'}
        Priority: {type: integer, description: 'From -9 to 9. Higher ones come first.'}
        MessageGroupId: {type: string, description: 'The group of the message, if it has one.'}
        MessageDeduplicationId: {type: string, description: 'The name that the producer gave the job, if any.'}
        Failures:
          type: array
          description: The last 10 failed attempts, from oldest to newest.
          items: {$ref: '#/components/schemas/Failure'}
        DeadLetterQueueSource: {type: string, description: 'The queue in which the message died, if it has moved here.'}
        Topic: {type: string, description: 'The topic from which the message is a copy, if any.'}
        KeepSeconds: {type: integer, description: 'How long the job stays when it is finished, if it is kept.'}
        Set: {type: string, description: 'The set that the job has joined, if any.'}
        Progress: {type: string, description: What the worker of a leased job has reported last.}
        Received: {type: string, format: date-time, description: The start of the last attempt of a finished job.}
        Finished: {type: string, format: date-time, description: 'When the job was done, cancelled or expired.'}
        Result: {type: string, description: 'What the worker has stored with a job that is done, if anything.'}
        Queue: {type: string, description: 'The queue to which a kept job has moved, if any, or in which a search has found the job.'}
        WaitsFor: {type: string, description: 'The ID of the leased job that this one has replaced, and for whose end it waits.'}
        ReplacedBy: {type: string, description: The ID of the job that has replaced this one.}
        Why: {$ref: '#/components/schemas/Why'}
        StepCount: {type: integer, description: 'The number of its entries. It has `Steps` only if the request names the job.'}
        Steps: {$ref: '#/components/schemas/Steps'}
        Waiting: {$ref: '#/components/schemas/Waiting'}
        Parent: {$ref: '#/components/schemas/Parent'}
        Stop: {$ref: '#/components/schemas/Stop'}
        Restarts: {type: integer, description: How often the job has restarted.}
        Rollback: {$ref: '#/components/schemas/Rollback'}
        Compensates: {$ref: '#/components/schemas/Compensated'}
        Planned: {$ref: '#/components/schemas/Planned'}
    Steps:
      type: array
      description: The entries of a job with durable steps, from oldest to newest.
      items: {$ref: '#/components/schemas/Step'}
    Step:
      type: object
      required: [Kind, Name, Time]
      properties:
        Kind: {type: string, enum: [step, sleep, signal, timeout, call, child, stop, compensation, commit], description: 'What the entry records.'}
        Name: {type: string}
        Time: {type: string, format: date-time, description: When the entry was saved.}
        Value: {type: string, description: 'Of a step, a signal, a child or a compensation. A peek shows it only with the right `receive`.'}
        Error:
          type: string
          description: |
            Why a step or a child has failed. For a child, it is `cancelled`, `expired`, `timeout`,
            `result_too_large`, `dead` or `dead: REASON`.
        Technical:
          type: boolean
          enum: [true]
          description: The step or child has failed without deciding to give up, for example because it has used up its attempts.
        ReplayMs: {type: integer, minimum: 1, maximum: 86400000, description: 'The `ReplayMs` of the step, try, wait or call, unless that was 0.'}
        Parallel:
          type: boolean
          enum: [true]
          description: |
            The entry belongs to a parallel branch. Until a replay asks for it, it holds anything new that comes before a newer entry.
            A later failure, timeout or stop removes this mark, and so does the retry of an earlier entry.
        Awaited:
          type: boolean
          enum: [true]
          description: |
            A wait has got this signal. Until a replay gets it, it holds a new wait for a signal. A newer entry removes this mark,
            unless the job can still roll back a step that came before the signal.
        Meta: {$ref: '#/components/schemas/StepMeta'}
        Voided:
          type: string
          format: date-time
          description: |
            When the entry became void, for example in a retry, or because a commit had no effect. Workers
            skip it.
        Began: {type: string, format: date-time, description: The start of the wait that a `sleep` or `timeout` has ended.}
        By:
          type: string
          description: |
            The worker of a step or a call, or the sender of a signal or stop.
        Queue: {type: string, description: 'The queue of the children of a call, or of a compensation.'}
        Children: {type: array, items: {type: string}, description: The ID of the job for each item of a call.}
        Index: {type: integer, description: 'The position of a child among the items, from 0.'}
        MessageId: {type: string, description: 'The ID of a child, or of a compensation that a rollback has sent.'}
        Hashes: {type: array, items: {type: string}, description: 'For each item of a call, the first 8 bytes of the SHA-256 of its body, in hexadecimal.'}
        SavedIn: {type: string, description: 'The queue in which the entry was saved, if the job has moved.'}
        Sent: {type: integer, description: 'The number of jobs that a step has sent, or 1 for a signal that was a send with `IfExists`.'}
        Ends: {type: string, enum: [sleep, signal, call, restart], description: What a stop has ended. Its reason is in `Value`.}
        OtherNames: {type: array, items: {type: string}, description: The further names of the wait that a timeout or stop has ended.}
        RepeatedAfter: {type: integer, description: 'Only for a repeated call, which keeps its position: it is newer than this many entries.'}
    Waiting:
      type: object
      required: [Kind, Name]
      description: What a delayed job waits for. Without a deadline, the job has no `Until`.
      properties:
        Kind: {type: string, enum: [sleep, signal, call], description: 'Whether the job waits for a time, a signal or its children.'}
        Name: {type: string}
        Children: {type: integer, description: The number of items of a call.}
        Open: {type: integer, description: The children that have not ended.}
        OtherNames: {type: array, items: {type: string}, description: Further signals that end the wait.}
    Parent:
      type: object
      required: [Queue, MessageId, Index]
      description: The job that has sent this child.
      properties:
        Queue: {type: string}
        MessageId: {type: string}
        Index: {type: integer, description: 'The position of the child among the items, from 0.'}
        Call: {type: string, description: 'The name of the call, if the child ends with its parent.'}
    StepName:
      type: string
      minLength: 1
      maxLength: 128
      description: The name of a step, a wait or a signal, in up to 128 bytes.
    StepValue:
      type: string
      description: A text of up to 256 KiB. The libraries expect JSON in it.
    StopMessage:
      type: object
      additionalProperties: false
      required: [Action]
      oneOf: [{required: [MessageId]}, {required: [MessageDeduplicationId]}, {required: [Filter]}]
      description: |
        Needs `send` with a key, and `manage` with an ID, unless you have sent that job with a key.
        `Idempotency-Key` makes it safe to repeat the stop of one job. A `Filter` needs `manage`, and cannot select
        finished jobs.
      properties:
        Action: {type: string, enum: [StopMessage]}
        MessageId: {$ref: '#/components/schemas/MessageID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/KeyOfMessage'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        Reason: {type: string, maxLength: 256, description: A text for the handler.}
        Force: {type: boolean, description: 'Rolls back a job that has died during its commit, or stops a compensation. It needs `manage`, and takes no `Filter`.'}
        BeforeCommit:
          type: boolean
          description: |
            If the commit of the job has begun or succeeded, nothing changes, and the request fails with `stop_too_late`. A task
            skips such a job.
        Filter: {$ref: '#/components/schemas/MessageFilter'}
        PerSecond: {$ref: '#/components/schemas/TaskRate'}
        MaxNumberOfMessages: {$ref: '#/components/schemas/TaskMaximum'}

    Stop:
      type: object
      required: [Reason, By]
      description: Only for a job that was stopped or has rolled back.
      properties:
        Reason: {type: string, description: 'The reason of the stop, or of the failure that has caused a rollback.'}
        By: {type: string, description: 'Who has stopped the job. Empty for a timeout, a replacement, or the end of its parent.'}
        Recorded: {type: boolean, enum: [true], description: 'The stop has ended a wait, a call or a restart.'}

    Stopped:
      type: boolean
      description: Ends the job as `cancelled`, because its handler was interrupted or has not caught a stop. Only with `ReceiptHandle`.

    Claim:
      type: object
      additionalProperties: false
      required: [IfExists]
      description: |
        Treats a job that has no deduplication key as if it had been sent with this one. Only with `ReceiptHandle`, and optionally
        `DelaySeconds`, which applies to `replace` and `update`. The delivery counts as no attempt. If the job must run, a later delivery has
        the key or the system attribute `Claimed`. A duplicate waits for the first job, and its next claim ends it with that job's result.
      properties:
        MessageDeduplicationId: {type: string, description: 'If it is empty, the job runs without a key. A key that a send would reject is replaced by its SHA-256 hash.'}
        IfExists: {type: string, enum: [ignore, replace, update, once, signal], description: As in a send.}

    Restart:
      type: object
      additionalProperties: false
      required: [MessageBody]
      description: Begins the job again with a new body and no steps. Only with `ReceiptHandle`, and not in a batch.
      properties:
        MessageBody: {type: string, minLength: 1}
        Meta: {type: string, description: 'The new value of the attribute `fastqueue.meta`, in which a library describes the body. Without it, the job loses that attribute.'}
        Send: {$ref: '#/components/schemas/SendsOfRun'}
        UnreadSignals: {type: array, maxItems: 1000, items: {type: integer}, description: As in `DeleteMessage`. The job keeps these signals.}

    SendsOfRun:
      type: array
      maxItems: 500
      description: Jobs that are sent together with a successful step or a restart, or nothing changes. Not in a batch.
      items: {$ref: '#/components/schemas/FollowUp'}

    NewTry:
      type: object
      additionalProperties: false
      required: [Name]
      description: Saves the counter and the options of a step before the step runs. Not with `Step`.
      properties:
        Name: {$ref: '#/components/schemas/StepName'}
        Count: {type: integer, minimum: 0, description: 'The number of this try. It is required if there is only `Name`, and 0 removes the counter.'}
        Error: {type: string, maxLength: 4096, description: 'The last failure of the step, if it cannot be saved yet.'}
        Attempts: {type: integer, minimum: 1, description: 'The most tries that the step gets. After an expired lease, its last try runs alone. It needs a delivery with `Level`.'}
        Cancelled: {type: boolean, description: 'The handler has cancelled the step, and has gone on without it. It needs a delivery with `Level`.'}
        OnRollback: {$ref: '#/components/schemas/OnRollback'}
        Commit: {$ref: '#/components/schemas/Commit'}
        ReplayMs: {$ref: '#/components/schemas/ReplayMs'}

    Try:
      type: object
      required: [Name, Count]
      properties:
        Name: {type: string}
        Count: {type: integer, description: How often the step has begun.}
        Error: {type: string, description: The last failure of the step. The step must not run again.}
        Cancelled: {type: boolean, description: 'The handler has cancelled the step, so a replay need not ask for it.'}

    Redo:
      type: array
      maxItems: 100
      description: |
        The steps and timed-out waits that run again, and the calls whose failed children do, whatever has
        followed them. The name of the signal of which the job has died drops that signal. Only for dead jobs and dead letters, and not with `ReceiptHandle` or `Dead`.
        A step from the source of a dead letter needs the right `manage` there.
      items: {$ref: '#/components/schemas/StepName'}

    CorrectedBody:
      type: string
      description: |
        Replaces the body of the job that `MessageId` or `MessageDeduplicationId` names. The job keeps its ID, key, attributes and
        steps. The body must not be empty, and must pass the limits of a send. The job must neither run nor wait, and a dead letter also needs the
        permission `manage` on its source. A job that is delayed without a failure keeps its time, unless you give `DelaySeconds` or `Queue`.
    Rerun:
      type: boolean
      description: |
        Makes a new job of a finished one, with its body, attributes, group, key, priority and sender, but without steps, a parent
        or a set. No other option is allowed. The limits of a send apply, but deduplication does not. Instead, the request fails with
        `key_taken` if an open or newer job has the key. It fails with `wrong_state` if a job without a key has been rerun before, or if the job has
        restarted with another body or has collected sends as signals. With `Filter`, whose `State` must be `done`, `cancelled` or `expired`, a task reruns the jobs
        that have finished before it began. It skips those that fail, and pauses if the queue or its quota is full.
    Why:
      type: object
      description: Why a ready or delayed job waits. Only with `Explain`.
      required: [Cause, Blocked, Detail]
      properties:
        Cause:
          type: string
          description: |
            With `Blocked`: `cluster_paused`, `queue_paused`, `paused_by_job`, `group_paused`, `rate`, `group_rate`, `max_leased`,
            `max_leased_per_group`, `fifo`, `key`, `quota`, `limiter`, `full_target`, `delay`, `retry_delay`, `isolation` or `wait`.
            Otherwise `no_workers`, `workers_busy`, `workers_blocked`, `jobs_ahead` or `next`. Later versions can add causes.
        Blocked: {type: boolean, description: 'No receive would get the job now, so more workers would not help.'}
        Detail: {type: string, description: An explanation for people. Its wording can change.}
        Until: {type: string, format: date-time, description: 'When the cause ends, if that is known.'}
        MessageId: {type: string, description: 'The job in its way, if you may see that job.'}
        Queue: {type: string, description: 'The queue whose jobs occupy its workers, the queue that has no room, the limiter, or the queue of the job that holds its group.'}
        Limit:
          type: string
          description: |
            Only with the cause `limiter`. The limit of the limiter: `queue_paused`, `paused_by_job`, `group_paused`, `rate`, `group_rate`,
            `max_leased` or `max_leased_per_group`. It is `turn` if another member comes first.
    RedoCalls:
      type: array
      maxItems: 100
      description: Like `Redo`, but the successful children of these calls run again, too. Both lists share the limit.
      items: {$ref: '#/components/schemas/StepName'}

    RetryKeepsSignals:
      type: boolean
      description: The retry keeps the signal of which the job has died, even if a newer one has its name. Not with `ReceiptHandle` or `Dead`.

    UnreadOfFailure:
      type: array
      maxItems: 1000
      description: The signals that a failed run has not read, as in `DeleteMessage`. Only with `ReceiptHandle`.
      items: {type: integer}

    OnRollback:
      description: |
        The compensation, a job of up to 256 KiB that is sent only by a rollback. It has no `MessageDeduplicationId`, `IfExists`,
        `Set` or `ReadyAt`, and its delay counts from the rollback. It needs `send` on its queue, and all that `Commit` needs.
      allOf: [{$ref: '#/components/schemas/FollowUp'}]

    Commit:
      type: boolean
      description: |
        From this try or call on, the job cannot roll back, and its success drops the compensations. It needs
        the header `FastQueue-Features: tries, rollbacks`.

    FailureRollsBack:
      type: boolean
      description: A job that holds compensations rolls back instead of dying. Only with `ReceiptHandle` and `Dead`.

    TechnicalDeath:
      type: boolean
      description: |
        Neither a decision nor a deadline has caused the failure. The job then dies and keeps its
        compensations, even with `RollBack`. Only with `ReceiptHandle` and `Dead`.

    Compensated:
      type: object
      required: [Queue, MessageId, Step, Reason]
      description: |
        What a compensation undoes. Only for a job that a rollback has sent. If that was before the upgrade of the cluster
        was finished, `Reason` can be empty, and `Value` and `Values` can be absent.
      properties:
        Queue: {type: string, description: The queue of the job that has rolled back.}
        MessageId: {type: string, description: The ID of the job that has rolled back.}
        Step: {type: string, description: The name of the step or call to undo.}
        Reason: {type: string, description: 'The reason of the stop, or of the failure that has caused the rollback.'}
        Value: {type: string, description: 'The saved value of the step, or of the only child of the call. It is absent if no success was saved.'}
        Meta: {type: string, description: The `Meta` that the step has saved with its value.}
        Values:
          type: array
          items: {type: string, nullable: true}
          description: 'Only for a call: the result of each child, or `null` for a child that has not succeeded.'

    Rollback:
      type: object
      required: [State, Compensations]
      description: Only for a job that has used `OnRollback` or `Commit` since its last restart.
      properties:
        State: {type: string, enum: [held, committing, committed, rolled_back]}
        Compensations: {type: integer, description: 'How many compensations the job holds, or has sent in its rollback.'}
        Commit: {type: string, description: The name of the step or call with which the job commits.}

    JobWarnings:
      type: array
      description: Effects of the request that you may not expect.
      items: {$ref: '#/components/schemas/JobWarning'}

    JobWarning:
      type: object
      required: [Code, Detail]
      properties:
        Code:
          type: string
          description: |
            The kind of warning. Later versions can add codes.
            - `unread_signals`: The job is done, and no successor gets the signals that came since its delivery or that `UnreadSignals` lists. `Names` has the signals.
            - `children_postponed`: The job is delayed, because its children have no room. `Names` has their queue.
            - `child_keeps_payload`: A revived child has another payload than its item now has. Only an edit of the parent changes that payload. `Names` has the call.
            - `failure_stays`: A retry repeats nothing, and these failures or timeouts stay. Use `Redo`. `Names` has the steps, calls and waits.
            - `job_stopped`: The job is stopped, and rolls back at the end of this run.
            - `compensation_changed`: A later try has another compensation. The first one stays. `Names` has the step or call.
            - `compensations_held`: A task has not cancelled a job that holds compensations or is in its commit.
            - `stop_after_commit`: The stop rolls nothing back, because the commit has begun. `Names` has the commit.
            - `already_stopped`: The stop changes nothing, because the job has already got one. `Names` says where the job got it.
            - `stop_ignored`: The job is done although a stop was pending. Not in an `interruptible` queue.
            - `key_has_two_jobs`: A signal or stop by key has reached a job for which a replacement waits. `Names` has the replacement's ID.
            - `sends_dropped`: A cancel, or the stop of a job that has not begun, has dropped unread sends as signals. `Names` has their number.
            - `key_taken`: A bulk retry has skipped a job, because another job with its key is open, done, or dead with a newer payload. `Force` retries it.
            - `newer_job_has_key`: A retry has revived a job whose deduplication key a newer job has used. `Names` has the newer job's ID.
            - `steps_hidden`: The job's steps are void in its dead-letter queue. `Names` has that queue.
            - `limiter_needs_group`: A job without a group is done, and the limiter of its queue has only limits for groups. `Names` has the limiter.
            - `long_pause`: The job has paused its queue for more than an hour. `Names` has the minutes.
            - `pause_shortened`: The pause ends after a day, although the job has asked for more.
            - `compensation_spared`: A bulk stop, or a bulk delete without `Force`, has skipped a compensation.
            - `job_committed`: A bulk retry without `Force` has skipped a compensation whose job has committed.
            - `rerun_too_late`: A finished job was removed before a task could rerun it.
        Detail: {type: string, description: 'What has happened, and how to avoid it.'}
        Names: {type: array, items: {type: string}, description: 'Up to 10 signals, steps, calls, queues or job IDs, or a count.'}

    SavedStep:
      type: object
      additionalProperties: false
      required: [Name]
      description: |
        Saves the value or the failure of a step, and gives the job all its attempts again. Saving a name again changes nothing.
      properties:
        Name: {$ref: '#/components/schemas/StepName'}
        Value: {$ref: '#/components/schemas/StepValue'}
        Error: {type: string, maxLength: 4096, description: 'Why the step has failed for good, instead of `Value`.'}
        NoEffect: {type: boolean, description: 'Only with `Error`: no try of this commit had an effect, so the job can roll back again.'}
        Technical: {type: boolean, description: 'Only with `Error`: the step has failed without deciding to give up.'}
        Parallel: {$ref: '#/components/schemas/Parallel'}
        ReplayMs: {$ref: '#/components/schemas/ReplayMs'}
        Meta: {$ref: '#/components/schemas/StepMeta'}
    StepMeta:
      type: string
      description: |
        What a library knows of a step's value or of a call's items beyond their JSON, such as their types. The resulting entry
        of `Steps` keeps it. It can have 262,144 bytes, which count towards the size of the job's steps. It needs a delivery with `Level`.
    Parallel:
      type: boolean
      description: |
        The handler has asked for this step or call beside another step, wait or call. The resulting entry of `Steps`
        keeps the mark. It needs a delivery with `Level`.
    ReplayMs:
      type: integer
      format: int64
      minimum: 0
      description: |
        The milliseconds for which the handler had run when it asked for this step, wait or call. The resulting entry of `Steps`
        keeps the value, and more than a day becomes a day. A worker that replays the job allows the handler that time to
        reach the entry, before it concludes that the code has changed. It needs a delivery with `Level`.
    Wait:
      type: object
      additionalProperties: false
      required: [Kind, Name]
      description: |
        Lets the job wait, and gives it all its attempts again. Only with `ReceiptHandle`, and not with `Error`, `Dead` or `Queue`.
      properties:
        Kind:
          type: string
          enum: [sleep, signal, call]
          description: '`sleep` needs `DelaySeconds`, `signal` and `call` take it as a timeout, and `call` needs `Queue` and `Children`.'
        Name: {$ref: '#/components/schemas/StepName'}
        Queue: {$ref: '#/components/schemas/QueueName'}
        Children: {type: array, minItems: 1, maxItems: 500, items: {$ref: '#/components/schemas/Child'}, description: 'The child jobs of a call. The job is ready when all of them have ended.'}
        Postpone: {type: boolean, description: 'If the children have no room, delay the job instead of failing with `queue_full`.'}
        Progress: {$ref: '#/components/schemas/Progress'}
        OtherNames: {type: array, maxItems: 15, items: {$ref: '#/components/schemas/StepName'}, description: Further signals that end the wait.}
        Stoppable: {type: boolean, description: 'A stop can end this wait. Needs a receive with `FastQueue-Features: tries`.'}
        OnRollback: {$ref: '#/components/schemas/OnRollback'}
        Commit: {$ref: '#/components/schemas/Commit'}
        Parallel: {$ref: '#/components/schemas/Parallel'}
        ReplayMs: {$ref: '#/components/schemas/ReplayMs'}
        Meta: {$ref: '#/components/schemas/StepMeta'}
        Read:
          type: integer
          minimum: 1
          maximum: 2100
          description: |
            The position in `Steps`, from 1, of the signal that this run has got last, if it has got or saved no step or call since.
            That signal becomes `Awaited`. It needs a delivery with `Level`.
    Child:
      type: object
      additionalProperties: false
      required: [MessageBody]
      description: A child job. `MessageDeduplicationId` and `IfExists` are rejected.
      properties:
        <<: *messageFields
    PauseRequest:
      type: object
      additionalProperties: false
      description: |
        Only with `ReceiptHandle`: if the operation succeeds, the queue or the job's group delivers nothing for a time.
        The latest end wins.
      required: [Scope, Seconds]
      properties:
        Scope: {type: string, enum: [queue, group], description: 'Whether to pause the whole queue, or only the group of the job.'}
        Seconds:
          type: integer
          minimum: 0
          maximum: 315360000
          description: 0 pauses nothing. More than a day becomes a day, with the warning `pause_shortened`.
    NotBegun:
      type: boolean
      description: |
        Only with `ReceiptHandle`, and without `Error`, `Dead`, `Queue` and `Wait`: the consumer has not begun the job, so this
        delivery no longer counts for the rates of its queue and group.
    FailedStep:
      type: string
      description: |
        Only with `ReceiptHandle` and `Dead`: the name of the failed step, timeout or call of which the job dies. A retry makes that
        entry void, unless the job has saved a step or a call after it. Failed steps after a failed step become void, too.
    FailedSignal:
      type: integer
      minimum: 1
      maximum: 2100
      description: |
        Only with `FailedStep`: the job dies of a signal with that name, which has this position in `Steps`, counted from 1. A retry
        makes the signal void if `Redo` names it, or if a newer signal corrects it and the retry lacks `KeepSignals`.
    SignalMessage:
      type: object
      additionalProperties: false
      required: [Action, Name]
      oneOf: [{required: [MessageId]}, {required: [MessageDeduplicationId]}]
      properties:
        Action: {type: string, enum: [SignalMessage]}
        MessageId: {type: string, description: 'The ID of the job. Unless you have sent the job, you need the right `manage`.'}
        MessageDeduplicationId: {type: string, description: 'The key of the job. It also finds a dead job.'}
        MessageGroupId: {$ref: '#/components/schemas/GroupOfKey'}
        IfVersion: {$ref: '#/components/schemas/IfVersion'}
        Name: {$ref: '#/components/schemas/StepName'}
        Value: {$ref: '#/components/schemas/StepValue'}
    SignalledMessage:
      type: object
      additionalProperties: false
      required: [MessageId]
      properties:
        MessageId: {type: string, description: The ID of the job that has got the signal.}
        Warnings: {$ref: '#/components/schemas/JobWarnings'}
    Failure:
      type: object
      required: [Received, Failed, Until, Worker, Error]
      properties:
        Received: {type: string, format: date-time}
        Failed: {type: string, format: date-time}
        Until: {type: string, format: date-time, nullable: true, description: The end of the delay that followed.}
        Worker: {type: string}
        Error: {type: string, description: 'The text of the newest failure is complete. Others have up to 256 bytes.'}
    BatchResult:
      type: object
      description: |
        Each entry of the request is in one of the two lists. An invalid entry makes the whole request fail. An entry fails alone if
        it cannot join its `Set`, or conflicts with the settings of the queue, such as a `Priority` in a FIFO queue.
      required: [Successful, Failed]
      properties:
        Successful: {type: array, items: {$ref: '#/components/schemas/BatchSuccess'}}
        Failed: {type: array, items: {$ref: '#/components/schemas/BatchFailure'}}
    BatchSuccess:
      type: object
      required: [Id]
      properties:
        Id: {type: string, description: The ID of the entry.}
        MessageId: {type: string, description: 'The ID of the message, if the batch sent it or has made it with `Rerun`.'}
        Duplicate: {type: boolean, enum: [true], description: 'The `MessageDeduplicationId` was taken, and this is the first message.'}
        State: {$ref: '#/components/schemas/ReturnedState'}
        Until: {type: string, format: date-time, description: 'The end of the delay, if the message is delayed.'}
        Queue: {type: string, description: 'The queue in which the message is now, if it has moved.'}
        Warnings: {$ref: '#/components/schemas/JobWarnings'}
        Interrupt: {$ref: '#/components/schemas/Interrupt'}
    BatchFailure:
      type: object
      required: [Id, Code, Message]
      properties:
        Id: {type: string, description: The ID of the entry.}
        Code: {type: string, description: The error code.}
        Message: {type: string, description: What went wrong and what to do next.}

    Cluster:
      type: object
      required: [cluster_id, node, leader, term, leader_last_contact_ms, summary, level, members, state_hashes]
      properties:
        cluster_id: {type: string}
        node: {type: string, description: The node that responds.}
        leader: {type: string, description: 'The current leader, or an empty string if the node knows none.'}
        term: {type: integer, format: int64, description: The Raft term. It grows with each election.}
        leader_last_contact_ms: {type: integer, format: int64, description: Milliseconds since the last contact with the leader.}
        summary: {type: string, description: The health of the cluster in one or two sentences.}
        level: {type: integer, description: 'Rises after an upgrade of all nodes, when new features start.'}
        foreign_peers:
          type: array
          description: The addresses in `--peers` of the responding node at which another cluster responds. Absent if there is none.
          items: {type: string}
        time_ahead_ms:
          type: integer
          format: int64
          description: |
            How far the time of the cluster is ahead of the clocks of its nodes. It is absent below a minute. The cause is a
            clock that was wrong, because the time of the cluster never runs backwards.
        paused: {type: boolean, description: 'Whether all queues, schedules and timers are paused since a restore. It is absent if not.'}
        members: {type: array, items: {$ref: '#/components/schemas/Member'}}
        state_hashes:
          type: array
          description: |
            Hashes of the state of this node at some log indexes. Two nodes with different hashes for the same index
            have different data.
          items: {$ref: '#/components/schemas/StateHash'}
    Member:
      type: object
      required: [name, id, voter, leader, http, cluster, lag, version, last_contact_ms, up, ready, lag_seconds, applied_index,
        disk_free, disk_low, clock_difference_ms, draining, plain_http, started, disk_write_p99_ms]
      properties:
        name: {type: string}
        id: {type: string, description: 'The node ID, which is new for each data directory.'}
        voter: {type: boolean, description: Whether the node counts towards the majority.}
        standby: {type: boolean, description: 'Whether the node only keeps a copy. It never votes and serves no clients. It is absent for other nodes.'}
        leader: {type: boolean}
        http: {type: string, description: 'The address for clients, such as https://n1:9080.'}
        cluster: {type: string, description: The address for other nodes.}
        lag: {type: integer, format: int64, description: The number of log entries that the node has not applied yet.}
        version: {type: string, description: The version of FastQueue.}
        last_contact_ms:
          type: integer
          format: int64
          description: Milliseconds since the last contact with the node, or -1 if there was none.
        up: {type: boolean, description: Whether there was contact in the last three seconds and the node is not stopping.}
        ready: {type: boolean, description: 'Whether the node is up, is a voter, has the latest log entries and reaches the other ready voters.'}
        lag_seconds: {type: number, description: The age of the newest log entry that the node has applied.}
        applied_index: {type: integer, format: int64, description: The newest log entry that the node has applied.}
        disk_free: {type: integer, format: int64, description: 'Free disk space in bytes, or 0 if it is not known.'}
        disk_low: {type: boolean, description: Whether the free disk space is less than the reserve.}
        clock_difference_ms: {type: integer, format: int64, description: Milliseconds that the clock is ahead of this node.}
        draining: {type: boolean, description: Whether the node is stopping.}
        plain_http: {type: boolean, description: Whether the node serves other machines without HTTPS.}
        started: {type: string, nullable: true, format: date-time, description: When the process started. `null` if the node has never responded.}
        disk_write_p99_ms: {type: number, description: The 99th percentile of the node's last 500 writes to the Raft log.}
        disk_slow: {type: boolean, description: Present if the node's writes take several times as long as those of a majority.}
        damaged: {type: boolean, description: Present if a file of the node's state cannot be read.}
        writes_stalled: {type: boolean, description: "Present if the node knows a leader, but writes through the node have failed for ten seconds."}
        unreachable: {type: array, items: {type: string}, description: "The voters that are up, but that the node cannot reach. Present if there are any."}
    StateHash:
      type: object
      required: [index, hash]
      properties:
        index: {type: integer, format: int64, description: The hash covers all log entries before this index.}
        hash: {type: string, description: 16 hexadecimal digits.}
    NewLeader:
      type: object
      additionalProperties: false
      properties:
        name: {type: string, description: 'The new leader. Without it, FastQueue selects the most up-to-date voter.'}
    Leader:
      type: object
      required: [leader]
      properties:
        leader: {type: string}
    ClockAdvance:
      type: object
      additionalProperties: false
      required: [seconds]
      properties:
        seconds: {type: integer, minimum: 0, maximum: 315360000, description: 'The time to skip. With 0, the request only waits for the workers.'}
        timeout_seconds: {type: integer, minimum: 1, maximum: 3600, default: 30, description: The real time after which the request fails.}
        workers: {type: array, items: {type: string}, description: Queues whose workers must connect before the clock moves.}
    AdvancedClock:
      type: object
      required: [time]
      properties:
        time: {type: string, format: date-time, description: The new time of the node.}
    ResumedCluster:
      type: object
      required: [was_paused]
      properties:
        was_paused: {type: boolean, description: Whether this request has ended a pause.}
    NewJoinToken:
      type: object
      additionalProperties: false
      properties:
        expires_in_seconds:
          type: integer
          minimum: 0
          maximum: 31536000
          default: 3600
          description: Seconds from now. 0 means that the token never expires.
    CreatedJoinToken:
      type: object
      required: [id, token, created, expires]
      properties:
        id: {type: string}
        token: {type: string, description: The token itself. FastQueue cannot show it again.}
        created: {type: string, format: date-time, nullable: true}
        expires: {type: string, format: date-time, nullable: true, description: '`null` if it never expires.'}
    JoinTokens:
      type: object
      required: [join_tokens]
      properties:
        join_tokens: {type: array, items: {$ref: '#/components/schemas/JoinToken'}}
    JoinToken:
      type: object
      required: [id, created, expires]
      properties:
        id: {type: string}
        created:
          type: string
          format: date-time
          nullable: true
          description: '`null` for the first join token of the cluster.'
        expires: {type: string, format: date-time, nullable: true, description: '`null` if it never expires.'}
    Liveness:
      type: object
      required: [status]
      properties:
        status: {type: string, enum: [alive]}
    Readiness:
      type: object
      required: [status, reasons]
      properties:
        status: {type: string, enum: [ready, not ready]}
        reasons: {type: array, description: Why the node is not ready., items: {type: string}}

    Defaults:
      type: string
      enum: [client, job]
      description: >-
        Gives a queue the defaults of the libraries: `max_length` 1,000,000, `max_attempts` 20 and a `max_retry_delay` of an hour.
        `job` adds a `keep_finished` of a day. It has no effect on topics, limiters and temporary queues.
    AppName:
      type: string
      pattern: '^[^/]+/[^/]+$'
      description: The name of an App and the language of this part of it, such as `shop/python`.
    Declarations:
      type: object
      additionalProperties: false
      required: [mode]
      properties:
        mode:
          type: string
          enum: [create, send, work, sync, prune, plan]
          description: >-
            `create` creates missing queues. `send` also adds subscriptions. `work` also adds schedules, and limits that a queue of an App
            has never had. `sync` also changes what is declared. `prune` also resets and stops what is no longer declared.
            `plan` lists what `sync` would do, and changes nothing.
        app: {$ref: '#/components/schemas/AppName'}
        queues:
          type: array
          description: The declared queues, topics and limiters, in any order.
          items: {$ref: '#/components/schemas/DeclaredQueue'}
        schedules:
          type: array
          description: The declared schedules.
          items: {$ref: '#/components/schemas/NewSchedule'}
        remote:
          type: array
          description: Queues that the program uses, and that another one declares.
          items: {$ref: '#/components/schemas/QueueName'}
        needs:
          type: array
          description: >-
            For `send`, the queues that the caller is about to send to. For `work`, those that it runs. A problem with a queue that these
            do not depend on is only a note.
          items: {type: string}
        skip_schedules: {type: boolean, default: false, description: 'If `true`, no schedule is created or changed.'}
    DeclaredQueue:
      type: object
      required: [name]
      description: The fields that create a queue, as far as the program declares them.
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        app: {$ref: '#/components/schemas/AppName'}
        defaults: {$ref: '#/components/schemas/Defaults'}
        if_exists:
          type: string
          enum: [ignore, replace, update, once, signal]
          description: The option of a job type. With `once`, the default of `deduplication_window` is a day.
      additionalProperties: true
    Deployment:
      type: object
      additionalProperties: false
      required: [changes, notes, ready, undeclared]
      properties:
        changes: {type: array, items: {type: string}, description: A line for each change.}
        notes: {type: array, items: {type: string}, description: Sentences about differences and problems that remain.}
        ready: {type: array, items: {type: string}, description: The declared queues that need no further request before a send.}
        undeclared:
          type: array
          description: The job types of the App that the request does not declare. It is empty for `create` and `send`.
          items:
            type: object
            additionalProperties: false
            required: [name, open_jobs]
            properties:
              name: {$ref: '#/components/schemas/QueueName'}
              open_jobs: {type: integer, description: The jobs that are neither finished nor dead.}
    NewSchedule:
      type: object
      additionalProperties: false
      required: [name, cron, queue, message]
      properties:
        name:
          type: string
          minLength: 1
          maxLength: 80
          pattern: '^[A-Za-z0-9_-][A-Za-z0-9_.-]*$'
        cron: {$ref: '#/components/schemas/Cron'}
        time_zone: {$ref: '#/components/schemas/TimeZone'}
        queue: {$ref: '#/components/schemas/QueueName'}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
        paused: {type: boolean, default: false, description: 'If `true`, the schedule sends nothing until you change this.'}
    ScheduleChange:
      type: object
      additionalProperties: false
      properties:
        cron: {$ref: '#/components/schemas/Cron'}
        time_zone: {$ref: '#/components/schemas/TimeZone'}
        queue: {$ref: '#/components/schemas/QueueName'}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
        paused: {type: boolean}
        if_version: {$ref: '#/components/schemas/IfSettingsVersion'}
    QueueName:
      type: string
      pattern: '^[A-Za-z0-9_-][A-Za-z0-9._-]{0,79}$'
    Cron:
      type: string
      description: |
        The planned times, with the five fields of crontab: minute, hour, day of the month, month and day of the week.
        `L` is the last day of the month. `@hourly`, `@daily`, `@weekly`, `@monthly` and `@yearly` work, too.
        A request can also have a first field of 0 for seconds, full names, and a zone as `CRON_TZ=NAME` before the fields or as a name after them. The schedule stores five fields and `time_zone`.
    TimeZone:
      type: string
      default: UTC
      description: 'The name of the time zone for `cron`, such as `Europe/Berlin`, in any letter case. Misleading names, such as `EST` and `Etc/GMT+8`, are refused unless the schedule already has them.'
    ScheduledMessage:
      type: object
      additionalProperties: false
      required: [MessageBody]
      description: The message, with the fields of `SendMessage`. Body and attributes can have 16 KiB together.
      properties:
        MessageBody: {$ref: '#/components/schemas/MessageBody'}
        MessageAttributes: {$ref: '#/components/schemas/MessageAttributes'}
        DelaySeconds: {$ref: '#/components/schemas/DelaySeconds'}
        Priority: {$ref: '#/components/schemas/Priority'}
        MessageGroupId: {$ref: '#/components/schemas/MessageGroupID'}
        MessageDeduplicationId: {$ref: '#/components/schemas/MessageDeduplicationID'}
        KeepSeconds: {$ref: '#/components/schemas/KeepSeconds'}
        IfExists: {$ref: '#/components/schemas/IfExists'}
    NewCustomerSchedule:
      type: object
      additionalProperties: false
      required: [id, cron, message]
      description: The body and the attributes of the message can have 1 KiB together.
      properties:
        id: {type: string, minLength: 1, maxLength: 128, description: 'Any text that a `MessageDeduplicationId` can be, such as the ID of a customer.'}
        cron: {$ref: '#/components/schemas/Cron'}
        time_zone: {$ref: '#/components/schemas/TimeZone'}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
    CustomerSchedules:
      type: object
      required: [schedules]
      properties:
        schedules: {type: array, items: {$ref: '#/components/schemas/CustomerSchedule'}}
        next: {type: string, description: The `after` for the next page. It is missing at the end of the list.}
    CustomerSchedule:
      type: object
      required: [id, queue, cron, time_zone, message, next, last, error]
      properties:
        id: {type: string}
        queue: {type: string}
        cron: {type: string}
        time_zone: {type: string}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
        next:
          type: string
          format: date-time
          nullable: true
          description: The next planned time, which is in the past while the schedule waits for room. It is `null` if the leader does not know the time zone.
        last: {type: string, format: date-time, nullable: true, description: 'The last planned time, or `null` before the first one.'}
        error: {type: string, description: 'The error code if the last message could not be sent, otherwise empty.'}
        duplicate_of:
          type: string
          description: Only if the last message was skipped. It is the ID of the message that had its `MessageDeduplicationId`.
    DeletedSchedule:
      type: object
      required: [existed]
      properties:
        existed: {type: boolean, description: Whether this request has deleted a schedule.}
    Planned:
      type: string
      format: date-time
      description: |
        Only if a schedule has sent the job: the planned time, with the offset of the schedule's time zone. After missed times, it is
        the newest one. It stays through retries and moves.
    Schedules:
      type: object
      required: [schedules]
      properties:
        schedules: {type: array, items: {$ref: '#/components/schemas/Schedule'}}
    Schedule:
      type: object
      required: [name, cron, time_zone, queue, message, paused, next, last, error, created, created_by]
      properties:
        name: {type: string}
        cron: {type: string}
        time_zone: {type: string}
        queue: {type: string}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
        paused: {type: boolean}
        next: {type: string, format: date-time, nullable: true, description: 'The next planned time, or `null` during a pause.'}
        last: {type: string, format: date-time, nullable: true, description: 'The last planned time, or `null` before the first one.'}
        error: {type: string, description: 'The error code if the last message could not be sent, otherwise empty.'}
        duplicate_of:
          type: string
          description: Only if the last message was skipped. It is the ID of the message that had its `MessageDeduplicationId`.
        created: {type: string, format: date-time}
        created_by: {type: string, description: The user or API key that created the schedule.}
        version: {$ref: '#/components/schemas/SettingsVersion'}

    NewSet:
      type: object
      additionalProperties: false
      required: [name, queue]
      description: |
        Without a `message`, the set only counts. The message has no `MessageDeduplicationId` or `IfExists`, and up to
        9 attributes. It gets the attribute `fastqueue.set`, a JSON object with `name`, `total`, `done`, `dead`, `cancelled` and `expired`.
      properties:
        name: {$ref: '#/components/schemas/SetName'}
        queue: {$ref: '#/components/schemas/QueueName'}
        message: {$ref: '#/components/schemas/ScheduledMessage'}
    Sets:
      type: object
      required: [sets]
      properties:
        sets: {type: array, items: {$ref: '#/components/schemas/Set'}}
    Set:
      type: object
      required: [id, name, queue, status, sealed, total, open, done, dead, cancelled, expired, has_message, created, created_by, ended]
      properties:
        id: {type: string, description: Differs from the ID of an earlier set with the same name.}
        name: {type: string}
        queue: {type: string, description: The queue that gets the message of the set.}
        status:
          type: string
          enum: [open, sealed, ended, expired]
          description: A set has `ended` when it has sent its message. One that has `expired` was never sealed, and sends nothing.
        sealed: {type: boolean}
        total: {type: integer, format: int64, description: All members. It is the sum of the next five numbers.}
        open: {type: integer, format: int64, description: 'Members that are delayed, ready or leased.'}
        done: {type: integer, format: int64, description: Members that their workers have deleted.}
        dead: {type: integer, format: int64, description: Members that have died.}
        cancelled: {type: integer, format: int64, description: 'Members that were deleted by ID, key or task, or with their queue or its purge.'}
        expired: {type: integer, format: int64, description: Members that the `retention` of their queue has deleted.}
        has_message: {type: boolean, description: Whether the set sends a message at its end.}
        message_id: {type: string, description: The ID of the message that the set has sent.}
        error: {type: string, description: 'Why the set cannot send its message, for example because the queue is full. It tries again.'}
        created: {type: string, format: date-time}
        created_by: {type: string, description: The user or API key that created the set.}
        ended: {type: string, format: date-time, nullable: true, description: 'When the set ended or expired, or `null`.'}
        tasks: {type: array, items: {type: string}, description: 'After a delete with `cancel`: the IDs of the tasks.'}
