using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Layout;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Records;

/// <summary>Finds recent records of this replica, for its API and for the other replicas.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Of a semaphore only the wait handle needs disposal, and nobody asks for it.")]
internal sealed class RecordSearch(RecentRecords recent, Func<LostRecords> lost)
{
    private readonly ulong _run = (ulong)Random.Shared.NextInt64();
    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>Runs one search at a time, on its own thread. The thread pool stays free for consensus.</summary>
    /// <exception cref="FormatException">The client is no range.</exception>
    public async Task<RecordList> FindAsync(RecordQuery query, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return await Task.Factory.StartNew(
                () => Find(query), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        finally
        {
            _turn.Release();
        }
    }

    private RecordList Find(RecordQuery query)
    {
        Filter filter = new(query);
        LostRecords missing = lost();
        RecordList list = new() { Run = _run, Lost = missing.BufferFull + missing.Flood };
        bool continues = query.After.TryGetValue(_run, out ulong after);
        long end = recent.End, position = (long)Math.Min(after, (ulong)end);
        uint limit = Math.Min(query.Limit, ConnectionLogDocument.RecordsMax);
        Queue<ConnectionRecord> newest = [];
        ConnectionRecord[] batch = new ConnectionRecord[256];
        while (position < end)
        {
            int count = recent.Read(ref position, batch, out long skipped);
            list.Expired += continues ? (ulong)skipped : 0;
            foreach (ref readonly ConnectionRecord record in batch.AsSpan(0, count))
            {
                if (!filter.Matches(record))
                    continue;
                list.Matches++;
                newest.Enqueue(record);
                if (newest.Count > limit)
                    newest.Dequeue();
            }
        }

        ArrayBufferWriter<byte> lines = new();
        foreach (ConnectionRecord record in newest)
            lines.Advance(RecordLine.Write(record, RecordFormat.Json, lines.GetSpan(RecordLine.BytesMax)));
        list.Lines = UnsafeByteOperations.UnsafeWrap(lines.WrittenMemory);
        (list.Position, list.SinceUnixMs) = ((ulong)position, recent.Since.ToUnixTimeMilliseconds());
        return list;
    }

    private sealed class Filter
    {
        private readonly RecordQuery _query;
        private readonly UInt128 _network, _mask;

        public Filter(RecordQuery query)
        {
            _query = query;
            if (query.Client.Length == 0)
                return;
            IPNetwork clients = IPNetwork.Parse(query.Client);
            int hostBits = (clients.BaseAddress.AddressFamily == AddressFamily.InterNetwork ? 32 : 128) - clients.PrefixLength;
            _mask = hostBits == 128 ? 0 : UInt128.MaxValue << hostBits;
            _network = NumberOf(GaleAddress.From(clients.BaseAddress)) & _mask;
        }

        public bool Matches(in ConnectionRecord record)
        {
            if (_query.SourcePort != 0 && record.SourcePort != _query.SourcePort)
                return false;
            bool hasNames = HasNode(record) && Has(record.Service, _query.Service) && Has(record.Group, _query.Group);
            return hasNames && (NumberOf(record.ClientAddress) & _mask) == _network;

            static bool Has(string? name, string wanted) => wanted.Length == 0 || name == wanted;
        }

        /// <summary>The name of a source stands for its nodes, whose names go on with their addresses.</summary>
        private bool HasNode(in ConnectionRecord record)
        {
            (string wanted, string node) = (_query.Node, record.Node ?? "");
            if (wanted.Length == 0 || ListedNode.Matches(wanted, node))
                return true;
            return node.StartsWith(wanted, StringComparison.Ordinal)
                && node.StartsWith($"{wanted}-{record.NodeAddress.ToIPAddress()}".Replace(':', '-'), StringComparison.Ordinal);
        }

        private static UInt128 NumberOf(GaleAddress address) => new(
            ((ulong)address.Word[0].Host << 32) | address.Word[1].Host, ((ulong)address.Word[2].Host << 32) | address.Word[3].Host);
    }
}
