using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>Sends requests to other members as pairs of one-way messages. Late answers are dropped.</summary>
internal sealed class PeerCalls(IPeerTransport transport, TimeProvider time)
{
    private readonly ConcurrentDictionary<ulong, (MemberId From, Action<Message> Take)> _pending = [];
    // Random, so that answers to an earlier process do not match any call of this one.
    private ulong _last = (ulong)Random.Shared.NextInt64();

    public IPeerTransport Transport => transport;

    /// <exception cref="TimeoutException">No answer came in time.</exception>
    public async Task<T> CallAsync<T>(Message request, TimeSpan timeout, CancellationToken cancellation, bool isBulk = false)
        where T : Message
    {
        TaskCompletionSource<Message> answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ulong call = Ask(request, answer.SetResult, isBulk);
        try
        {
            Message message = await answer.Task.WaitAsync(timeout, time, cancellation).ConfigureAwait(false);
            return message as T
                ?? throw new InvalidDataException($"Member {request.To} answered {request.GetType().Name} with {message.GetType().Name}.");
        }
        finally
        {
            Forget(call);
        }
    }

    /// <summary>Sends a request without waiting for its answer. Returns its number for <see cref="Forget"/>.</summary>
    /// <param name="take">Called with the answer, on the thread that receives it.</param>
    public ulong Ask(Message request, Action<Message> take, bool isBulk = false)
    {
        ulong call = Interlocked.Increment(ref _last);
        _pending[call] = (request.To, take);
        transport.Send(new CalledMessage(request.From, request.To, request.Term, call, IsAnswer: false, request) { IsBulk = isBulk });
        return call;
    }

    /// <summary>Drops the answer to a request if it still comes.</summary>
    public void Forget(ulong call) => _pending.TryRemove(call, out _);

    /// <summary>Sends a message that has no answer.</summary>
    public void Notify(Message message) =>
        transport.Send(
            new CalledMessage(message.From, message.To, message.Term, Interlocked.Increment(ref _last), IsAnswer: false, message));

    public void Answer(CalledMessage request, Message answer) =>
        transport.Send(new CalledMessage(answer.From, answer.To, answer.Term, request.Call, IsAnswer: true, answer));

    public void Answered(CalledMessage answer)
    {
        if (_pending.TryGetValue(answer.Call, out (MemberId From, Action<Message> Take) pending) && pending.From == answer.From
            && _pending.TryRemove(answer.Call, out _))
        {
            pending.Take(answer.Body);
        }
    }
}
