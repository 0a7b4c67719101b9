-- dnsdist for DNS by UDP, which HAProxy does not forward. The check has the interval of GaleLB's example.
-- Its timeout is shorter, because dnsdist adds it to the interval.
setSecurityPollSuffix("")
setLocal("10.98.1.5:53")
setServerPolicy(roundrobin)
for n = 1, 3 do
    newServer({address = "10.98.2.1" .. n, checkName = "example.com.", mustResolve = true, checkInterval = 1,
               checkTimeout = 300, maxCheckFailures = 3, rise = 2})
end
