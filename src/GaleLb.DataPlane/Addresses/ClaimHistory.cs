using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Addresses;

/// <summary>
/// Decides which claims of other machines on one interface are conflicts, and when to ask who else has an address. A machine claims an
/// address when it announces it or answers for it. Pure; not thread-safe.
/// </summary>
internal sealed class ClaimHistory
{
    /// <summary>A former holder that was killed has the address for its lifetime, and may still send frames about it.</summary>
    private static readonly TimeSpan Grace = InterfaceAddress.MovingLifetime + TimeSpan.FromSeconds(1);

    /// <summary>A machine that only answers clients is heard here only if this replica asks.</summary>
    private static readonly TimeSpan QuestionInterval = TimeSpan.FromSeconds(10);

    /// <summary>
    /// A machine must repeat its claim after this time. A replica that kept an address without a quorum stops when it hears this one.
    /// </summary>
    private static readonly TimeSpan Confirmation = TimeSpan.FromSeconds(2);

    /// <summary>A claim is forgotten after three questions without an answer.</summary>
    private static readonly TimeSpan Memory = (3 * QuestionInterval) + Grace;

    private const int MachinesMax = 4;

    private sealed class Lease(TimeSpan now)
    {
        public TimeSpan ListensFrom { get; } = now + Grace;

        public TimeSpan Until { get; set; }

        public TimeSpan AskAt { get; set; } = now + Grace;
    }

    private readonly Dictionary<IPAddress, Lease> _leases = [];
    private readonly Dictionary<IPAddress, Dictionary<MacAddress, (TimeSpan First, TimeSpan Last)>> _claims = [];

    /// <summary>Machines that answer for this machine's permanent addresses too, as the gateways of many clouds do.</summary>
    private readonly Dictionary<MacAddress, TimeSpan> _proxies = [];

    /// <summary>Records a lease. After a gap, another replica may have had the address.</summary>
    public void Hold(IPAddress address, TimeSpan until, TimeSpan now)
    {
        if (!_leases.TryGetValue(address, out Lease? lease) || lease.Until < now)
            _leases[address] = lease = new Lease(now);
        lease.Until = until;
    }

    public void Release(IPAddress address) => _leases.Remove(address);

    public void NoteClaim(IPAddress address, MacAddress by, TimeSpan now)
    {
        if (!_leases.TryGetValue(address, out Lease? lease) || now < lease.ListensFrom || now > lease.Until)
            return;
        if (!_claims.TryGetValue(address, out Dictionary<MacAddress, (TimeSpan First, TimeSpan Last)>? machines))
            _claims[address] = machines = [];
        if (machines.TryGetValue(by, out (TimeSpan First, TimeSpan Last) known))
        {
            machines[by] = (known.First, now);
        }
        else if (machines.Count < MachinesMax)
        {
            machines[by] = (now, now);
            lease.AskAt = now + Confirmation;
        }
    }

    public void NoteProxy(MacAddress proxy, TimeSpan now)
    {
        if (_proxies.Count < MachinesMax || _proxies.ContainsKey(proxy))
            _proxies[proxy] = now;
    }

    /// <summary>Returns the addresses to ask for now. The caller does so.</summary>
    public List<IPAddress> TakeQuestions(TimeSpan now)
    {
        List<IPAddress> due = [];
        foreach ((IPAddress address, Lease lease) in _leases)
        {
            if (now < lease.AskAt || now > lease.Until)
                continue;
            lease.AskAt = now + QuestionInterval;
            due.Add(address);
        }

        return due;
    }

    /// <summary>Forgets old claims, and returns those that are conflicts.</summary>
    public List<(IPAddress Address, MacAddress By)> FindConflicts(TimeSpan now)
    {
        foreach ((MacAddress proxy, TimeSpan at) in _proxies)
        {
            if (now > at + Memory + QuestionInterval)
                _proxies.Remove(proxy);
        }

        List<(IPAddress Address, MacAddress By)> conflicts = [];
        foreach ((IPAddress address, Dictionary<MacAddress, (TimeSpan First, TimeSpan Last)> machines) in _claims)
        {
            foreach ((MacAddress by, (TimeSpan first, TimeSpan last)) in machines)
            {
                if (now > last + Memory)
                    machines.Remove(by);
                else if (last >= first + Confirmation && !_proxies.ContainsKey(by))
                    conflicts.Add((address, by));
            }

            if (machines.Count == 0)
                _claims.Remove(address);
        }

        return conflicts;
    }
}
