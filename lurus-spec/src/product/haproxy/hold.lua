-- Makes new connections wait while it is not known where they belong: after a reload, and during a planned switchover.

local held_until = 0

local function now()
    return core.now().sec
end

-- Every server counts as up until its first check. The frontend's `inspect-delay` limits the wait.
core.register_action("hold", { "tcp-req" }, function(txn, name)
    while txn.f:nbsrv(name) > 1 or (name == "postgres_rw" and now() < held_until) do
        core.msleep(50)
    end
end, 1)

-- Health checks go on, so nothing of this has to be undone.
local function route_to(primary)
    local writers, readers = core.backends.postgres_rw, core.backends.postgres_ro
    for name, server in pairs(writers.servers) do
        if name ~= primary and name ~= primary .. "-tls" then
            server:check_force_down()
        else
            readers.servers[name]:check_force_down()
            -- While encryption is turned on, each member has two lines, and only its checks know the right one.
            if not writers.servers[primary .. "-tls"] then
                server:check_force_up()
            end
        end
    end
end

-- POST /switchover/EXPIRES/hold/SECONDS and /switchover/EXPIRES/primary/MEMBER. The frontend has checked the signature of the path.
core.register_service("switchover", "http", function(applet)
    local expires, verb, argument = applet.path:match("^/switchover/(%d+)/(%a+)/(.+)$")
    local status = 204
    if not expires or tonumber(expires) < now() then
        status = 410
    elseif verb == "hold" then
        held_until = now() + math.min(tonumber(argument), 20)
    elseif core.backends.postgres_rw.servers[argument] then
        route_to(argument)
        for _ = 1, 100 do
            if applet.f:nbsrv("postgres_rw") == 1 then
                break
            end
            core.msleep(50)
        end
        held_until = 0
    else
        status = 404
    end
    applet:set_status(status)
    applet:start_response()
end)
