using System.Net;
using GaleLb.Configuration.Writing;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Pools;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>Says how a file spells each kind of the keys of services, checks and nodes.</summary>
internal static class KeyReaders
{
    /// <summary>Adds the keys of a table to a section. Those that are tables themselves have sections of their own.</summary>
    public static ConfigurationSection With<TOwner>(this ConfigurationSection section, KeyTable<TOwner> table)
        where TOwner : class
    {
        foreach (Key<TOwner> key in table.Keys.Where(key => key.Kind is not (TableKind<ServiceCheck> or TableKind<ClientLimits>)))
        {
            // The name of a service or node is part of each of its lines in the digest.
            bool isCompared = key.InDigest != InDigest.Never || key.IsRequired;
            ValueKind<object> kind = ReferenceEquals(key, NodeKeys.Ip) ? NetworkKinds.NodeAddress.Boxed() : Of(key.Kind);
            section.Key(key.Name, kind, KeyValues.DescribeDefault(key), key.Help, inDigest: isCompared);
        }

        return section;
    }

    private static ValueKind<object> Of(KeyKind kind) => kind switch
    {
        FlagKind or OptionalFlagKind => ValueKinds.Boolean.Boxed(),
        NumberKind when kind == KeyKinds.Port => ValueKinds.Port.Boxed(port => (long)port),
        NumberKind number => ValueKinds.Integer((int)number.Min, (int)number.Max).Boxed(value => (long)value),
        DurationKind { AllowsForever: true } duration =>
            ValueKinds.DurationOr(Limit(duration.MinMs), Limit(duration.MaxMs), (DurationKind.ForeverWord, null))
                .Boxed(time => (long?)time?.TotalMilliseconds ?? DurationKind.Forever),
        DurationKind duration =>
            ValueKinds.Duration(Limit(duration.MinMs), Limit(duration.MaxMs)).Boxed(time => (long)time.TotalMilliseconds),
        ChoiceKind choice => ValueKinds.Choice([.. choice.Choices.Select(one => (one.Word, one.Value))]).Boxed(),
        TextKind text => Of(text.Form).Boxed(),
        KeyKind<IPAddress> => NetworkKinds.Address.Boxed(),
        KeyKind<ServicePorts> => ValueKinds.Ports.Boxed(),
        KeyKind<StatusRange> => CheckKinds.Status.Boxed(),
        ListKind<string> { Item: TextKind text } list => ValueKinds.ListOf(Of(text.Form), list.Expected).Boxed(),
        ListKind<IPAddress> list => ValueKinds.ListOf(NetworkKinds.Address, list.Expected).Boxed(),
        ListKind<IPEndPoint> list => ValueKinds.ListOf(NetworkKinds.NameServer, list.Expected, mayBeEmpty: false).Boxed(),
        ListKind<ClientPrefix> list => ValueKinds.ListOf(NetworkKinds.Clients, list.Expected).Boxed(),
        ListKind<AddressRange> list => ValueKinds.ListOf(NetworkKinds.Range, list.Expected, mayBeEmpty: false).Boxed(),
        ListKind<ListedNode> list => ValueKinds.ListOf(ListedNodeKind.Kind, list.Expected).Boxed(),
        ListKind<CheckStep> => CheckDialogueKinds.Steps.Boxed(),
        ListKind<CheckHeader> => CheckDialogueKinds.Headers.Boxed(),
        _ => throw new NotSupportedException($"Files have no spelling for {kind}."),
    };

    private static ValueKind<string> Of(TextForm form) => form switch
    {
        TextForm.Special => TextKinds.Argument,
        TextForm.Name => TextKinds.ServiceName,
        TextForm.NodePattern => TextKinds.BackupNode,
        TextForm.DnsName => NetworkKinds.DnsName,
        TextForm.HostName => NetworkKinds.HostName,
        TextForm.UnitName => TextKinds.UnitName,
        TextForm.ProcessName => TextKinds.ProcessName,
        TextForm.PoolName => TextKinds.PoolName,
        TextForm.FloatingName => TextKinds.FloatingName,
        TextForm.Namespace => TextKinds.Namespace,
        TextForm.FilePath => TextKinds.FilePath,
        TextForm.SecretFile => CheckDialogueKinds.SecretFile,
        _ => CheckDialogueKinds.Text,
    };

    private static string Limit(long ms) => ms > DurationKind.Day && ms % DurationKind.Day == 0
        ? $"{ms / DurationKind.Day}d"
        : KeyValues.Duration(ms);
}
