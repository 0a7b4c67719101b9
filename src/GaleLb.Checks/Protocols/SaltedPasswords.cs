using System.Security.Cryptography;
using System.Text;

namespace GaleLb.Checks.Protocols;

/// <summary>Keeps the salted passwords of SCRAM, and computes one at a time, so that checks cannot fill the thread pool.</summary>
/// <param name="capacity">The size of each of two generations. Entries in use survive a server that keeps changing its salt.</param>
public sealed class SaltedPasswords(int capacity, Func<string, byte[], int, byte[]> derive)
{
    private readonly TaskScheduler _oneAtATime = new ConcurrentExclusiveSchedulerPair(TaskScheduler.Default, 1, 1).ExclusiveScheduler;
    private readonly Lock _lock = new();
    private Dictionary<string, byte[]> _recent = [], _older = [];

    public async Task<byte[]> GetAsync(string password, byte[] salt, int iterations, CancellationToken timeout)
    {
        // The server chooses the length of the salt, so the key is a hash.
        string key = $"{iterations} {Convert.ToBase64String(HMACSHA256.HashData(Encoding.UTF8.GetBytes(password), salt))}";
        return Find(key) ?? await Task.Factory.StartNew(
            () => Find(key) ?? Keep(key, derive(password, salt, iterations)),
            timeout, TaskCreationOptions.RunContinuationsAsynchronously, _oneAtATime).WaitAsync(timeout);
    }

    private byte[]? Find(string key)
    {
        lock (_lock)
            return _older.Remove(key, out byte[]? salted) ? Keep(key, salted) : _recent.GetValueOrDefault(key);
    }

    private byte[] Keep(string key, byte[] salted)
    {
        lock (_lock)
        {
            if (_recent.Count >= capacity)
                (_older, _recent) = (_recent, []);
            return _recent[key] = salted;
        }
    }
}
