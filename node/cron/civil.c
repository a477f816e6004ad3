#include "node/cron/civil.h"

#include "raft_fsm/base/assert.h"

#define ERA_DAYS  146097 /* Days in 400 years. */
#define ERA_YEARS 400
/* Days from 0000-03-01 to 1970-01-01. Years start in March in these calculations. */
#define EPOCH_DAY 719468

int64_t civil_floor_div(int64_t number, int64_t divisor)
{
    KTH_ASSERT(divisor > 0);
    int64_t quotient = number / divisor;
    return number % divisor < 0 ? quotient - 1 : quotient;
}

int64_t civil_days(struct civil_date date)
{
    KTH_ASSERT(date.month >= 1 && date.month <= 12);
    int64_t year = (int64_t)date.year - (date.month <= 2);
    int64_t era = civil_floor_div(year, ERA_YEARS);
    int64_t year_of_era = year - era * ERA_YEARS;
    int64_t month = date.month > 2 ? date.month - 3 : date.month + 9;
    int64_t day_of_year = (153 * month + 2) / 5 + date.day - 1;
    int64_t day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    return era * ERA_DAYS + day_of_era - EPOCH_DAY;
}

struct civil_date civil_date_of(int64_t days)
{
    int64_t day = days + EPOCH_DAY;
    int64_t era = civil_floor_div(day, ERA_DAYS);
    int64_t day_of_era = day - era * ERA_DAYS;
    int64_t year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / (ERA_DAYS - 1)) / 365;
    int64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    int64_t month = (5 * day_of_year + 2) / 153;
    struct civil_date date = {
        .year = (int32_t)(year_of_era + era * ERA_YEARS),
        .month = (uint8_t)(month < 10 ? month + 3 : month - 9),
        .day = (uint8_t)(day_of_year - (153 * month + 2) / 5 + 1),
    };
    if (date.month <= 2) date.year++;
    return date;
}

bool civil_is_leap(int32_t year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

uint8_t civil_month_days(int32_t year, uint8_t month)
{
    static const uint8_t days[13] = {0, 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    KTH_ASSERT(month >= 1 && month <= 12);
    return month == 2 && civil_is_leap(year) ? 29 : days[month];
}

uint8_t civil_weekday(int64_t days)
{
    int64_t from_thursday = days - civil_floor_div(days, 7) * 7;
    return (uint8_t)((from_thursday + 4) % 7);
}
