#!lua name=peers

-- What Daybook does for a post: it checks the token once for each request, parses and checks each event,
-- and keeps every id with a digest, to tell a repeat from a revision.
-- The arguments are a token and events. The reply has the stream's id for each event that was recorded.
redis.register_function('post', function(_, arguments)
    if redis.call('SISMEMBER', 'tokens', redis.sha1hex(arguments[1])) == 0 then
        return redis.error_reply('unknown token')
    end
    local receipts = {}
    for position = 2, #arguments do
        local text = arguments[position]
        local event, digest = cjson.decode(text), redis.sha1hex(text)
        if not (event.unique_id and event.script_name and event.host_name and event.file_name and event.start_time) then
            return redis.error_reply('a parameter is missing')
        end
        -- A new id, which is the usual case, takes one call.
        local is_new = redis.call('HSETNX', 'ids', event.unique_id, digest) == 1
        if not is_new and redis.call('HGET', 'ids', event.unique_id) == digest then
            receipts[position - 1] = redis.status_reply('repeat')
        else
            if not is_new then redis.call('HSET', 'ids', event.unique_id, digest) end
            receipts[position - 1] = redis.call('XADD', 'events', '*', 'event', text)
        end
    end
    return receipts
end)
