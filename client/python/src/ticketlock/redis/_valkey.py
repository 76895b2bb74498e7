"""The exceptions for a lock whose client is from valkey-py, a fork of redis-py. Only such a lock imports this module.

Each belongs to both libraries, so an application can catch it under either name.
"""

import redis.exceptions
import valkey.exceptions

ValkeyError = valkey.exceptions.ValkeyError


class AuthenticationError(redis.exceptions.AuthenticationError, valkey.exceptions.AuthenticationError):
    pass


class ConnectionError(redis.exceptions.ConnectionError, valkey.exceptions.ConnectionError):
    pass


class DataError(redis.exceptions.DataError, valkey.exceptions.DataError):
    pass


class LockError(redis.exceptions.LockError, valkey.exceptions.LockError):
    pass


class LockNotOwnedError(redis.exceptions.LockNotOwnedError, valkey.exceptions.LockNotOwnedError):
    pass


class NoPermissionError(redis.exceptions.NoPermissionError, valkey.exceptions.NoPermissionError):
    pass


class ResponseError(redis.exceptions.ResponseError, valkey.exceptions.ResponseError):
    pass


_BY_REDIS_CLASS = {
    each.__bases__[0]: each
    for each in (
        AuthenticationError,
        ConnectionError,
        DataError,
        LockError,
        LockNotOwnedError,
        NoPermissionError,
        ResponseError,
    )
}


def for_both_libraries(error: redis.exceptions.RedisError) -> redis.exceptions.RedisError:
    """Return a copy of redis-py's exception that valkey-py's name catches too, or else the exception itself."""
    if not (kind := _BY_REDIS_CLASS.get(type(error))):
        return error
    copy = kind(*error.args)
    vars(copy).update(vars(error))
    return copy.with_traceback(error.__traceback__)
