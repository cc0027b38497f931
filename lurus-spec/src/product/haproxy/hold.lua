-- Makes new connections wait while it is not known where they belong: after a reload, and during a planned switchover.
-- Also carries the servers' health over a reload, and keeps a primary whose check is only slow, and closes the sessions of services.

local HEALTH_FILE = "/tmp/haproxy.health"
-- In seconds: how long a new process may take to find the primary, and how long a primary's checks may time out.
local WARM_UP, PATIENCE = 4, 30
-- In seconds: how long an unready member keeps its sessions while another one is ready.
local STRAGGLING = 10

local held_until = 0
local started = os.time()

local function now()
    return core.now().sec
end

-- Without an earlier process, every server counts as up until its first check, and as down if that one fails.
local function is_undecided(primaries)
    return primaries > 1 or (primaries == 0 and os.time() < started + WARM_UP)
end

-- The frontend's `inspect-delay` limits the wait.
core.register_action("hold", { "tcp-req" }, function(txn, name)
    while is_undecided(txn.f:nbsrv(name)) or (name == "postgres_rw" and now() < held_until) do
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

-- While encryption is turned on, a member has two lines, of which one is up.
local function member_of(backend, name)
    return backend .. "/" .. name:gsub("%-tls$", "")
end

-- By member, the name of its line that is up; "-" if it is down, or "?" if it keeps its sessions all the same.
-- HAProxy's own state file would also bring back former ports.
local function read_health()
    local health, file = {}, io.open(HEALTH_FILE)
    if file then
        for member, line in file:read("a"):gmatch("(%S+) (%S+)") do
            health[member] = line
        end
        file:close()
    end
    return health
end

local function write_health(health)
    local temporary = HEALTH_FILE .. core.get_info().Pid
    local file = assert(io.open(temporary, "w"))
    for member, line in pairs(health) do
        file:write(member, " ", line, "\n")
    end
    assert(file:close())
    assert(os.rename(temporary, HEALTH_FILE))
end

local function restore_health(servers)
    local health = read_health()
    for _, one in ipairs(servers) do
        if health[one.member] == "-" or health[one.member] == "?" then
            one.server:check_force_down()
        elseif health[one.member] == one.name then
            one.server:check_force_up()
        end
    end
end

-- Sessions that began while all members were unready belong to the fallback backend, whose check only connects.
local function close_sessions(one)
    one.server:shut_sess()
    if one.fallback then
        one.fallback:shut_sess()
    end
end

-- After a reload, the old process keeps its sessions but runs no checks.
local function close_dead_sessions(servers)
    local health = read_health()
    for _, one in ipairs(servers) do
        if health[one.member] == "-" then
            close_sessions(one)
        end
    end
end

-- A check that connects and then times out says nothing about the role. Later ones may not even connect, once the backlog is full.
local function review_primary(one, has_successor)
    local timed_out = one.check:find("TOUT")
    if not timed_out then
        one.slow_since = nil
    elseif not one.check:find("L4") then
        one.slow_since = one.slow_since or now()
    end
    if has_successor and (timed_out or one.check:find("L7STS")) then
        one.server:check_force_down()
    elseif one.slow_since and now() < one.slow_since + PATIENCE then
        one.server:check_force_up()
    end
end

-- Instances that share a store become unready together, and still serve what needs no store. Closing their sessions helps only if the
-- instance is gone, or if another one stays ready.
local function has_straggled(one, has_ready_peer)
    one.straggles_since = one.is_down and has_ready_peer and (one.straggles_since or now()) or nil
    return now() >= (one.straggles_since or math.huge) + STRAGGLING
end

local function follow_checks(servers)
    local health, passes = {}, {}
    for _, one in ipairs(servers) do
        local stats = one.server:get_stats()
        one.is_up, one.is_down, one.check = stats.status:find("^UP"), stats.status:find("^DOWN"), stats.check_status or ""
        if one.is_up then
            health[one.member] = one.name
            passes[one.backend] = passes[one.backend] or one.check:find("L7OK")
        elseif one.is_down then
            health[one.member] = health[one.member] or "-"
        end
    end
    local saved, has_changed = read_health(), false
    for _, one in ipairs(servers) do
        if one.is_up and one.has_role then
            review_primary(one, passes[one.backend])
        elseif one.fallback and has_straggled(one, passes[one.backend]) then
            close_sessions(one)
        elseif one.is_service and one.is_down then
            if one.check:find("L4") then
                one.server:shut_sess()
            else
                health[one.member] = "?"
            end
        end
        has_changed = has_changed or saved[one.member] ~= health[one.member]
    end
    if has_changed then
        write_health(health)
    end
end

core.register_task(function()
    local servers = {}
    for backend, proxy in pairs(core.backends) do
        local has_role = backend == "postgres_rw" or backend:find("^redis%-[^.]*$")
        local fallback = core.backends[backend .. ":any"]
        local is_service = fallback and backend:find("%.")
        for name, server in pairs(proxy.servers) do
            table.insert(servers, {
                backend = backend,
                name = name,
                member = member_of(backend, name),
                server = server,
                fallback = fallback and fallback.servers[name],
                has_role = has_role,
                is_service = is_service,
            })
        end
    end
    restore_health(servers)
    while true do
        core.msleep(300 + 2 * #servers)
        local succeeded, why = pcall(core.get_info().Stopping == 1 and close_dead_sessions or follow_checks, servers)
        if not succeeded then
            core.Warning("cannot follow the health checks: " .. tostring(why))
            core.sleep(5)
        end
    end
end)
