using System.Net.Sockets;
using System.Text;

namespace GaleLb.DataPlane.Netlink;

/// <summary>FR_ACT_* in linux/fib_rules.h. All other actions refuse the packet.</summary>
internal enum RuleAction : byte
{
    Unspecified = 0,
    Lookup = 1,
    Goto = 2,
    Nothing = 3,
}

/// <summary>
/// A rule of policy routing, as it applies to an answer. bpf_redirect_neigh looks up routes as for a packet of this machine's root user
/// without ports. Answers are taken to have neither a mark nor a TOS.
/// </summary>
/// <param name="Target">The table, or the priority at which <see cref="RuleAction.Goto"/> continues. 0: the table of the VRF.</param>
internal sealed record RoutingRule(bool IsIPv6, uint Priority, RuleAction Action, uint Target)
{
    private const int HeadSize = 12;

    public Prefix From { get; init; }

    public Prefix To { get; init; }

    /// <summary>Empty for any.</summary>
    public string OutputInterface { get; init; } = "";

    public bool IsInverted { get; init; }

    /// <summary>The rule selects by something that no answer has.</summary>
    public bool IsForOthers { get; init; }

    /// <summary>The rule selects either TCP or UDP.</summary>
    public bool IsForOneProtocol { get; init; }

    /// <summary>Routes of at most this length are passed over.</summary>
    public int SuppressedLength { get; init; } = -1;

    /// <summary>Parses RTM_NEWRULE. Returns null if the message is truncated, or of another family.</summary>
    public static RoutingRule? Parse(ReadOnlySpan<byte> payload)
    {
        // struct fib_rule_hdr: family, lengths of destination and source, TOS, table, two unused bytes, action, flags.
        if (payload.Length < HeadSize || payload[0] is not (NetlinkRequests.FamilyIPv4 or NetlinkRequests.FamilyIPv6))
            return null;
        ReadOnlySpan<byte> attributes = payload[HeadSize..];
        RuleAction action = (RuleAction)payload[7];
        return new RoutingRule(
            payload[0] == NetlinkRequests.FamilyIPv6,
            NetlinkAttributes.FindNumber(attributes, 6) ?? 0, // FRA_PRIORITY
            action,
            NetlinkAttributes.FindNumber(attributes, action == RuleAction.Goto ? 4 : 15) ?? payload[4]) // FRA_GOTO, FRA_TABLE
        {
            To = Prefix.Of(NetlinkAttributes.Find(attributes, 1), payload[1]), // FRA_DST
            From = Prefix.Of(NetlinkAttributes.Find(attributes, 2), payload[2]), // FRA_SRC
            OutputInterface = Encoding.UTF8.GetString(NetlinkAttributes.Find(attributes, 17)).TrimEnd('\0'), // FRA_OIFNAME
            IsInverted = (payload[8] & 2) != 0, // FIB_RULE_INVERT
            IsForOthers = payload[3] != 0 || SelectsOthers(new NetlinkAttributes(attributes)),
            IsForOneProtocol = !NetlinkAttributes.Find(attributes, 22).IsEmpty, // FRA_IP_PROTO
            SuppressedLength = unchecked((int?)NetlinkAttributes.FindNumber(attributes, 14)) ?? -1, // FRA_SUPPRESS_PREFIXLEN
        };
    }

    /// <param name="output">Null if no interface is chosen yet. Rules for one protocol have no part in that choice.</param>
    public bool Matches(Prefix source, Prefix destination, Link? output)
    {
        bool hasAddresses = From.Contains(source) && To.Contains(destination);
        bool hasInterface = OutputInterface.Length == 0 || OutputInterface == output?.Name;
        bool isForAnswers = !IsForOthers && (!IsForOneProtocol || output is not null);
        return (hasAddresses && hasInterface && isForAnswers) != IsInverted;
    }

    private static bool SelectsOthers(NetlinkAttributes attributes)
    {
        bool selects = false;
        while (attributes.MoveNext())
        {
            ReadOnlySpan<byte> value = attributes.Value;
            selects |= attributes.Type switch
            {
                3 => !value.SequenceEqual("lo\0"u8), // FRA_IIFNAME
                10 or 12 or (>= 23 and <= 26) => value.ContainsAnyExcept((byte)0), // mark, tunnel, ports, DSCP, flow label
                20 => value is not [0, 0, 0, 0, ..], // FRA_UID_RANGE
                22 => value is not [(byte)ProtocolType.Tcp or (byte)ProtocolType.Udp], // FRA_IP_PROTO
                _ => false,
            };
        }

        return selects;
    }
}
